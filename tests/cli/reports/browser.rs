//! Pages as a browser shows them: `tests/page/check.mjs` drives it.

use std::env;
use std::path::Path;

use crate::program::isolated;

#[test]
#[ignore = "needs Chromium in PAGE_BROWSER, and `npm ci --prefix tests/page`"]
fn a_browser_shows_what_the_json_says() {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/page/check.mjs");
    let browser = env::var_os("PAGE_BROWSER").expect("the path of Chromium in PAGE_BROWSER");
    let mut check = isolated("node");
    check.arg(script).arg(env!("CARGO_BIN_EXE_meta0")).arg(browser);
    assert!(check.status().unwrap().success());
}
