//! The order of modules in `docs/architecture.md`: a module uses only those before it. And no two
//! files import each other. The folders of the program have their order in its `main.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use syn::{Item, UseTree, Visibility};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The modules of a table, in its order, as paths below `folder`.
fn modules(table: &str, folder: &str) -> Vec<String> {
    let rows = table.lines().filter_map(|line| line.strip_prefix('|')?.split('|').next());
    let names = rows.flat_map(|cell| cell.split('`').skip(1).step_by(2));
    names.map(|name| format!("{folder}{name}")).collect()
}

/// The table of the library and those of its large modules, each with its folder.
fn tables() -> Vec<(String, Vec<String>)> {
    let text = fs::read_to_string(root().join("docs/architecture.md")).unwrap();
    let text = text.split("## Modules").nth(1).unwrap().split("\n## ").next().unwrap();
    let mut parts = text.split("\nIn `");
    let library = ("src/".to_owned(), modules(parts.next().unwrap(), ""));
    let inner = parts.map(|part| {
        let folder = part.split('`').next().unwrap();
        (folder.to_owned(), modules(part, folder))
    });
    [library].into_iter().chain(inner).collect()
}

/// The place of the module that has this file.
fn place_of(file: &str, modules: &[String]) -> Option<usize> {
    let has =
        |module: &&String| *module == file || module.ends_with('/') && file.starts_with(*module);
    let module = modules.iter().filter(has).max_by_key(|module| module.len())?;
    modules.iter().position(|it| it == module)
}

/// All files of the library and the program, as paths below the package.
fn files() -> Vec<String> {
    let (mut folders, mut files) = (vec![PathBuf::from("src")], Vec::new());
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root().join(&folder)).unwrap() {
            let path = folder.join(entry.unwrap().file_name());
            if root().join(&path).is_dir() {
                folders.push(path);
            } else {
                files.push(path.to_str().unwrap().replace('\\', "/"));
            }
        }
    }
    files.retain(|file| {
        Path::new(file).extension() == Some("rs".as_ref()) && !file.contains("tests")
    });
    files.sort();
    files
}

type Names = Vec<String>;

/// The names that a file imports, each as a path. Those that it gives to other files too come last.
fn imports(file: &str) -> [Vec<Names>; 2] {
    fn flatten(tree: &UseTree, mut path: Names, all: &mut Vec<Names>) {
        match tree {
            UseTree::Path(it) => {
                path.push(it.ident.to_string());
                flatten(&it.tree, path, all);
            }
            UseTree::Group(it) => it.items.iter().for_each(|it| flatten(it, path.clone(), all)),
            UseTree::Name(it) => {
                // `use a::{self, b}` imports the module `a` itself.
                path.extend(Some(it.ident.to_string()).filter(|name| name != "self"));
                all.push(path);
            }
            UseTree::Rename(it) => {
                path.push(it.ident.to_string());
                all.push(path);
            }
            UseTree::Glob(_) => all.push(path),
        }
    }
    let [mut own, mut shared] = [Vec::new(), Vec::new()];
    for item in syn::parse_file(&fs::read_to_string(root().join(file)).unwrap()).unwrap().items {
        if let Item::Use(item) = item {
            let is_own = matches!(item.vis, Visibility::Inherited);
            flatten(&item.tree, Vec::new(), if is_own { &mut own } else { &mut shared });
        }
    }
    [own, shared]
}

/// Whether `module` is the head of a folder that has the file.
fn is_part_of(file: &str, module: &str) -> bool {
    let folder = ["lib.rs", "main.rs", "mod.rs"].iter().find_map(|it| module.strip_suffix(it));
    folder.is_some_and(|folder| file.starts_with(folder))
}

/// The imports of all files.
struct Imports(BTreeMap<String, [Vec<Names>; 2]>);

/// Parsing takes seconds, so the tests share the result.
static IMPORTS: LazyLock<Imports> = LazyLock::new(Imports::new);

impl Imports {
    fn new() -> Self {
        Self(files().into_iter().map(|file| (file.clone(), imports(&file))).collect())
    }

    fn find(&self, module: &Path) -> Option<&str> {
        let module = module.to_str()?.replace('\\', "/");
        let files = ["lib", "main", "mod"].map(|name| format!("{module}/{name}.rs"));
        let files = [format!("{module}.rs")].into_iter().chain(files);
        files.into_iter().find_map(|file| Some(self.0.get_key_value(&file)?.0.as_str()))
    }

    /// The file from which a file imports a name. `None` for other packages. A name that another
    /// module re-exports counts as that module's, and so ties the file to all its parts.
    fn defines<'a>(&'a self, file: &'a str, names: &[String]) -> Option<&'a str> {
        let module = Path::new(file).with_extension("");
        let is_folder = ["lib", "main", "mod"].map(|name| module.ends_with(name)).contains(&true);
        let mut module = if is_folder { module.parent()?.to_owned() } else { module };
        let mut names = names.iter().peekable();
        while let Some(name) = names.next_if(|it| ["crate", "self", "super"].contains(&&***it)) {
            match name.as_str() {
                "crate" if file.starts_with("src/bin/") => module = "src/bin/meta0".into(),
                "crate" => module = "src".into(),
                "super" => _ = module.pop(),
                _ => {}
            }
        }
        let first = module.clone();
        while let Some(name) = names.next_if(|name| self.find(&module.join(name)).is_some()) {
            module.push(name);
        }
        let found = self.find(&module)?;
        let Some(item) = names.next() else { return Some(found) };
        if found == file {
            return (module != first).then_some(found);
        }
        let mut paths = self.0[found].iter().flatten();
        let path = paths.find(|path| path.last() == Some(item) && is_part_of(file, found));
        path.map_or(Some(found), |path| self.defines(found, path))
    }

    /// The files that a file imports from. A module and its parts may import each other, so a part
    /// is without its module.
    fn used_by<'a>(&'a self, file: &'a str) -> impl Iterator<Item = &'a str> {
        let paths = self.0[file].iter().flatten();
        paths
            .filter_map(|path| self.defines(file, path))
            .filter(move |used| !is_part_of(file, used))
    }
}

#[test]
fn no_files_import_each_other() {
    let imports = &*IMPORTS;
    let mut rest: BTreeSet<_> = imports.0.keys().map(String::as_str).collect();
    loop {
        let is_tied = |file: &&str| imports.used_by(file).any(|used| rest.contains(used));
        let tied: BTreeSet<_> = rest.iter().copied().filter(is_tied).collect();
        if tied.len() == rest.len() {
            break;
        }
        rest = tied;
    }
    let ties = rest.iter().map(|file| (file, imports.used_by(file).filter(|it| rest.contains(it))));
    let ties: Vec<_> = ties.map(|(file, used)| (file, used.collect::<BTreeSet<_>>())).collect();
    assert!(ties.is_empty(), "{ties:#?}");
}

#[test]
fn a_module_uses_only_modules_before_it() {
    let (imports, mut compared) = (&*IMPORTS, 0);
    for (_, modules) in tables() {
        for file in imports.0.keys().filter(|file| *file != "src/lib.rs") {
            let Some(place) = place_of(file, &modules) else { continue };
            let parts = file.strip_suffix("mod.rs").unwrap_or("none");
            for used in imports.used_by(file).filter(|used| !used.starts_with(parts)) {
                let Some(other) = place_of(used, &modules) else { continue };
                assert!(other <= place, "{file} uses {used}, which is below it in the table");
                compared += usize::from(other < place);
            }
        }
    }
    assert!(compared > 500, "{compared}");
}

#[test]
fn every_module_is_in_a_table() {
    for (folder, modules) in tables() {
        for entry in fs::read_dir(root().join(&folder)).unwrap() {
            let entry = entry.unwrap();
            let slash = if entry.path().is_dir() { "/" } else { "" };
            let name = format!("{folder}{}{slash}", entry.file_name().display());
            assert!(modules.iter().any(|module| module.starts_with(&name)), "{name}");
        }
    }
}

#[test]
fn a_folder_of_the_program_uses_only_folders_before_it() {
    let (program, main) = ("src/bin/meta0/", "src/bin/meta0/main.rs");
    let header = fs::read_to_string(root().join(main)).unwrap();
    let names = header.lines().filter_map(|line| line.strip_prefix("//! - `")?.split('`').next());
    let folders: Vec<_> = names.map(|name| format!("{program}{name}")).collect();
    let place = |file: &str| {
        place_of(file, &folders).unwrap_or_else(|| panic!("{main} lists no folder for {file}"))
    };
    let (imports, mut compared) = (&*IMPORTS, 0);
    for file in imports.0.keys().filter(|file| file.starts_with(program) && *file != main) {
        let own = place(file);
        for used in imports.used_by(file) {
            assert!(place(used) <= own, "{file} uses {used}, which is later in the list");
            compared += usize::from(place(used) < own);
        }
    }
    assert!(compared > 300, "{compared}");
}
