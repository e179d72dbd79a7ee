//! The source as syntax trees, and which of its items `src/lib.rs` exports.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use syn::token::Brace;
use syn::{File, Item, ItemEnum, ItemImpl, ItemStruct, UseTree};

use super::item::{Impl, has_cfg_test, header_of, is_public, members_of, name_of, text};

/// The files of the library, by path.
#[derive(Default)]
pub(super) struct Source {
    root: PathBuf,
    files: BTreeMap<PathBuf, Vec<Item>>,
}

impl Source {
    /// All of a folder but the program.
    pub(super) fn read(root: &Path) -> Self {
        let mut source = Self { root: root.to_owned(), ..Self::default() };
        let mut folders = vec![root.to_owned()];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
                if entry.is_dir() && !entry.ends_with("bin") {
                    folders.push(entry);
                } else if entry.extension().is_some_and(|extension| extension == "rs") {
                    let items = parse(&entry).items.into_iter().map(|item| filled(item, &entry));
                    source.files.insert(entry.clone(), items.collect());
                }
            }
        }
        source
    }

    /// The names of each module. Then every public item, ascending by name, with all that is public of it below.
    pub(super) fn listing(&self) -> String {
        let public = self.exports();
        let ours: BTreeSet<_> = self.files.values().flatten().filter_map(name_of).collect();
        let hidden: BTreeSet<_> =
            ours.iter().filter(|name| !public.contains_key(*name)).cloned().collect();
        let item = |(name, path): (&String, &PathBuf)| {
            let item = self.item(name, path);
            let mut below: BTreeSet<String> = BTreeSet::new();
            for block in self.impls_of(name, path, &ours) {
                below.extend(Impl(block).lines(name, &hidden));
            }
            let (fields, derived) = members_of(item);
            below.extend(derived);
            let below = fields.into_iter().chain(below).map(|line| format!("    {line}\n"));
            format!("{}\n{}", header_of(item), below.collect::<String>())
        };
        let module = |(module, names): (String, BTreeMap<String, _>)| {
            let names = names.into_keys().map(|name| format!("    {name}\n"));
            format!("{module}\n{}", names.collect::<String>())
        };
        let modules = self.modules().into_iter().map(module);
        modules.chain(public.iter().map(item)).collect::<Vec<_>>().join("\n")
    }

    fn item(&self, name: &str, path: &Path) -> &Item {
        let mut items = self.files[path].iter();
        items.find(|item| name_of(item).as_deref() == Some(name)).expect("it was found there")
    }

    /// The blocks that are about an item: those that name it, in files where the name
    /// is nothing else's.
    fn impls_of<'a>(
        &'a self,
        name: &'a str,
        path: &'a Path,
        ours: &'a BTreeSet<String>,
    ) -> impl Iterator<Item = &'a ItemImpl> {
        let is_its_own =
            move |items: &[Item]| items.iter().all(|i| name_of(i).as_deref() != Some(name));
        let files =
            self.files.iter().filter(move |(file, items)| *file == path || is_its_own(items));
        let items = files.flat_map(|(_, items)| items);
        let blocks = items.filter_map(|item| match item {
            Item::Impl(block) if !has_cfg_test(&block.attrs) => Some(block),
            _ => None,
        });
        blocks.filter(move |block| Impl(block).is_about(name, ours))
    }

    /// The names that the documentation shows, each with the file that has its item.
    fn exports(&self) -> BTreeMap<String, PathBuf> {
        self.modules().into_values().flatten().collect()
    }

    /// The names of each public module, each with the file that has its item. The root is `meta0`.
    /// The guide is only text.
    pub(super) fn modules(&self) -> BTreeMap<String, BTreeMap<String, PathBuf>> {
        let root = &self.files[&self.root.join("lib.rs")];
        let mut modules = BTreeMap::from([("meta0".to_owned(), self.exported(root, &self.root))]);
        for item in root {
            let Item::Mod(module) = item else {
                assert!(
                    matches!(item, Item::Use(_)) || !text(item).contains("pub "),
                    "{}",
                    text(item)
                );
                continue;
            };
            let folder = self.root.join(module.ident.to_string());
            let names = match &module.content {
                _ if !is_public(&module.vis) || module.ident == "guide" => continue,
                Some((_, items)) => self.exported(items, &self.root),
                None => {
                    let (path, items) = self.files.get_key_value(&folder.join("mod.rs")).unwrap();
                    let own =
                        items.iter().filter(|item| is_public_definition(item)).filter_map(name_of);
                    own.map(|name| (name, path.clone()))
                        .chain(self.exported(items, &folder))
                        .collect()
                }
            };
            modules.insert(format!("meta0::{}", module.ident), names);
        }
        modules
    }

    /// The names that some items export by `pub use`. Their paths begin in a folder.
    fn exported(&self, items: &[Item], folder: &Path) -> BTreeMap<String, PathBuf> {
        let used = items.iter().filter_map(|item| match item {
            Item::Use(used) if is_public(&used.vis) => Some(paths(&used.tree)),
            _ => None,
        });
        let export = |path: Vec<String>| {
            let (name, modules) = path.split_last()?;
            let (folder, modules) = match modules.strip_prefix(&["crate".to_owned()]) {
                Some(rest) => (folder.ancestors().find(|it| it.ends_with("src"))?, rest),
                None => (folder, modules),
            };
            Some((name.clone(), self.find(folder, modules, name)))
        };
        used.flatten().filter_map(export).collect()
    }

    /// The file that has the item of a name, which a module below a folder has or
    /// exports in turn.
    fn find(&self, folder: &Path, modules: &[String], name: &str) -> PathBuf {
        let folder = modules.iter().fold(folder.to_owned(), |path, module| path.join(module));
        let path = [folder.with_extension("rs"), folder.join("mod.rs")];
        let path = path.into_iter().find(|path| self.files.contains_key(path)).unwrap();
        let items = &self.files[&path];
        if items.iter().any(|item| name_of(item).as_deref() == Some(name)) {
            return path;
        }
        let used = items.iter().filter_map(|item| match item {
            Item::Use(used) => Some(paths(&used.tree)),
            _ => None,
        });
        let exported = used.flatten().find(|path| path.last().is_some_and(|last| last == name));
        let exported = exported.unwrap_or_else(|| panic!("{name} is not in {}", path.display()));
        self.find(&folder, &exported[..exported.len() - 1], name)
    }
}

fn is_public_definition(item: &Item) -> bool {
    if let Item::Mod(module) = item {
        return is_public(&module.vis);
    }
    matches!(item, Item::Struct(ItemStruct { vis, .. }) | Item::Enum(ItemEnum { vis, .. }) if is_public(vis))
}

fn parse(path: &Path) -> File {
    syn::parse_file(&fs::read_to_string(path).unwrap()).unwrap()
}

/// A public module of a folder with what its own file has.
fn filled(mut item: Item, declared_in: &Path) -> Item {
    if let Item::Mod(module) = &mut item
        && is_public(&module.vis)
        && let path = declared_in.with_file_name(format!("{}.rs", module.ident))
        && path.exists()
    {
        let file = parse(&path);
        module.attrs.extend(file.attrs);
        module.content = Some((Brace::default(), file.items));
    }
    item
}

/// The paths that a `use` brings, each as its words.
fn paths(tree: &UseTree) -> Vec<Vec<String>> {
    match tree {
        UseTree::Path(path) => {
            let mut paths = paths(&path.tree);
            for words in &mut paths {
                words.insert(0, path.ident.to_string());
            }
            paths
        }
        UseTree::Name(name) => vec![vec![name.ident.to_string()]],
        UseTree::Group(group) => group.items.iter().flat_map(paths).collect(),
        // No item has such a name, so that a renamed export is refused.
        UseTree::Rename(name) => vec![vec![format!("{} as {}", name.ident, name.rename)]],
        UseTree::Glob(_) => vec![vec!["*".to_owned()]],
    }
}
