//! `https://`: a proxy on the loopback address whose certificate is trusted or not.
//!
//! The certificates in `tests/tls` are self-signed, for 127.0.0.1, and valid until 2120. Only on Linux
//! does `SSL_CERT_FILE` replace the certificates of the machine.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;
use std::{fs, thread};

use assert_cmd::Command;
use meta0::PrefixMapping;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use tempfile::TempDir;

use crate::namespace::{Namespace, Request, Settings};
use crate::notation::{digits, filled};
use crate::program::{answer, complaint, meta0};

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/tls").join(name)
}

fn mapping() -> PrefixMapping {
    filled(1, &["a:1", "b:1", "c:1"], "")
}

/// A proxy with the certificate `proxy.pem`. Its thread ends with the tests.
struct Proxy {
    address: SocketAddr,
    /// The paths of the requests that have arrived.
    paths: Receiver<String>,
    /// The folder for its dump.
    folder: TempDir,
}

impl Proxy {
    fn start(host: &str) -> Self {
        let certificate = CertificateDer::from_pem_file(file("proxy.pem")).unwrap();
        let key = PrivateKeyDer::from_pem_file(file("proxy.key")).unwrap();
        let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
        let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let config = Arc::new(config.with_single_cert(vec![certificate], key).unwrap());
        let listener = TcpListener::bind((host, 0)).unwrap();
        let (address, (sender, paths)) = (listener.local_addr().unwrap(), mpsc::channel());
        thread::spawn(move || {
            let settings = Settings { lists_all_prefixes: true, ..Settings::default() };
            let mut namespace = Namespace::new(["d:1"], &mapping(), settings);
            for socket in listener.incoming().flatten() {
                let connection = ServerConnection::new(Arc::clone(&config)).unwrap();
                // A client that refuses the certificate ends the handshake with an error.
                _ = serve(StreamOwned::new(connection, socket), &mut namespace, &sender);
            }
        });
        Self { address, paths, folder: tempfile::tempdir().unwrap() }
    }

    /// Dumps the namespace of this proxy, and trusts one certificate.
    fn dump(&self, trusted: &str) -> Command {
        let mut command = meta0(&format!("dump . --namespace NS --proxy https://{}", self.address));
        command.env("SSL_CERT_FILE", file(trusted)).env_remove("SSL_CERT_DIR");
        command.current_dir(&self.folder).timeout(Duration::from_secs(60));
        command
    }

    /// The program names the certificate as the cause, and has sent no request.
    #[track_caller]
    fn assert_refused(&self, trusted: &str, reason: &str) {
        let text = complaint(&mut self.dump(trusted), 2);
        let (error, hint) = text.split_once("\n  hint: ").unwrap();
        assert!(error.contains("invalid peer certificate") && error.contains(reason), "{text}");
        assert!(hint.contains("SSL_CERT_FILE"), "{text}");
        assert_eq!(self.paths.try_iter().count(), 0);
    }
}

/// Answers one request without a body.
fn serve(
    mut stream: StreamOwned<ServerConnection, TcpStream>,
    namespace: &mut Namespace,
    paths: &Sender<String>,
) -> io::Result<()> {
    let lines = BufReader::new(&mut stream).lines();
    let head = lines.take_while(|line| !line.as_ref().is_ok_and(String::is_empty));
    let head = head.collect::<io::Result<Vec<_>>>()?;
    let Some(path) = head.first().and_then(|line| line.split(' ').nth(1)) else { return Ok(()) };
    _ = paths.send(path.to_owned());
    let reply = namespace.request(Request { proxy: 0, method: "GET", path, body: "" });
    let (status, length) = (reply.http, reply.body.len());
    write!(stream, "HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n")?;
    stream.write_all(reply.body.as_bytes())?;
    stream.conn.send_close_notify();
    stream.flush()
}

#[test]
fn a_proxy_with_a_trusted_certificate_is_read() {
    let proxy = Proxy::start("127.0.0.1");
    answer(&mut proxy.dump("proxy.pem"), 0);
    let text = fs::read(proxy.folder.path().join("mapping.json")).unwrap();
    assert_eq!(PrefixMapping::from_json(text, digits(1)).unwrap(), mapping());
    assert!(proxy.paths.try_iter().any(|path| path.contains("meta0_list")));
}

#[test]
fn an_untrusted_certificate_is_refused() {
    Proxy::start("127.0.0.1").assert_refused("other.pem", "UnknownIssuer");
}

#[test]
fn a_trusted_certificate_of_another_host_is_refused() {
    Proxy::start("127.0.0.2").assert_refused("proxy.pem", "127.0.0.2");
}
