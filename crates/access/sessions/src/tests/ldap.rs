//! Sign-in against Debian's OpenLDAP, which is told to accept binds without a password.

use super::*;
use std::net::TcpStream;
use std::process::{Child, Command};
use std::time::Duration;

const CERTIFICATES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/fixtures/certificates");
const ADMIN: &str = "cn=admin,dc=test";

/// The DN has characters that a filter must escape.
const PERSON: &str = "cn=Editor (shop),dc=test";

struct Slapd {
    child: Child,
    directory: tempfile::TempDir,
    url: String,
    tls_url: String,
}

impl Slapd {
    fn start() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let config = directory.path().join("slapd.conf");
        let schemas = ["core", "cosine", "inetorgperson", "nis"]
            .map(|name| format!("include /etc/ldap/schema/{name}.schema\n"))
            .concat();
        let text = format!(
            "{schemas}modulepath /usr/lib/ldap\nmoduleload back_mdb\nmoduleload memberof\nmoduleload ppolicy\nallow bind_anon_dn\n\
             attributetype ( 1.2.840.113556.1.4.159 NAME 'accountExpires' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 )\n\
             TLSCertificateFile {CERTIFICATES}/server.pem\nTLSCertificateKeyFile {CERTIFICATES}/server.key\n\
             database mdb\nsuffix dc=test\nrootdn {ADMIN}\nrootpw admin\ndirectory {}\noverlay memberof\noverlay ppolicy\n",
            directory.path().display()
        );
        std::fs::write(&config, text).unwrap();
        let ports = testkit::free_ports::<2>()
            .unwrap()
            .map(|port| std::net::SocketAddr::from(([127, 0, 0, 1], port)));
        let url = format!("ldap://{}", ports[0]);
        let tls_url = format!("ldaps://{}", ports[1]);
        let child = Command::new("/usr/sbin/slapd")
            .args(["-d", "0", "-h", &format!("{url} {tls_url}"), "-f"])
            .arg(config)
            .spawn()
            .unwrap();
        let slapd = Self { child, directory, url, tls_url };
        assert!((0..400).any(|_| {
            std::thread::sleep(Duration::from_millis(50));
            TcpStream::connect(ports[0]).is_ok()
        }));
        slapd.change("dn: dc=test\nobjectClass: domain\ndc: test");
        slapd.add_person();
        for group in ["shop", "staff"] {
            slapd.change(&format!("dn: cn={group},dc=test\nobjectClass: groupOfNames\nmember: {PERSON}"));
        }
        slapd
    }

    fn add_person(&self) {
        self.change(&format!(
            "dn: {PERSON}\nobjectClass: inetOrgPerson\nsn: Editor\nuid: shop-editor\nuserPassword: secret"
        ));
    }

    fn delete(&self, dn: &str) {
        self.change(&format!("dn: {dn}\nchangetype: delete"));
    }

    fn change(&self, ldif: &str) {
        let file = self.directory.path().join("change.ldif");
        std::fs::write(&file, format!("{ldif}\n")).unwrap();
        self.run("ldapadd", &["-D", ADMIN, "-w", "admin", "-f", file.to_str().unwrap()]);
    }

    fn run(&self, program: &str, arguments: &[&str]) {
        let output = Command::new(program).args(["-x", "-H", &self.url]).args(arguments).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    fn cluster(&self) -> Cluster {
        Cluster::new(json!({"ldap": {
            "url": self.url, "bind_dn": ADMIN, "bind_password": "admin", "user_base_dn": "dc=test", "group_base_dn": "dc=test",
            "tls_config": {"ca_file": format!("{CERTIFICATES}/authority.pem")},
        }}))
    }
}

impl Drop for Slapd {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

#[tokio::test]
#[ignore = "needs slapd"]
async fn only_the_right_password_counts_and_only_over_verified_tls() {
    let slapd = Slapd::start();
    // The server itself takes the empty password.
    slapd.run("ldapwhoami", &["-D", PERSON, "-w", ""]);
    let mut cluster = slapd.cluster();
    let node = cluster.node();
    for (user, password) in [
        ("shop-editor", ""),
        ("shop-editor", "wrong"),
        ("shop-*", "secret"),
        ("a)(uid=*", "secret"),
        ("", "secret"),
    ] {
        assert_eq!(with_password(&node, user, password).await.unwrap(), None, "{user:?} {password:?}");
    }
    assert_eq!(
        role(&node, &with_password(&node, "Shop-Editor", "secret").await.unwrap().unwrap()).await,
        EDITOR
    );
    let ldap = &mut cluster.config.trefoil.sign_in.ldap;
    (ldap.url, ldap.group_base_dn) = (slapd.tls_url.clone(), String::new());
    with_password(&cluster.node(), "shop-editor", "secret").await.unwrap().unwrap();
    assert_eq!(node.list().await.unwrap()[0].1.person.groups, ["cn=shop,dc=test", "cn=staff,dc=test"]);
    let ldap = &mut cluster.config.trefoil.sign_in.ldap;
    (ldap.url, ldap.tls_config) = (slapd.url.clone(), Default::default());
    assert_fails(with_password(&cluster.node(), "shop-editor", "secret").await, "certificate");
    cluster.config.trefoil.sign_in.ldap.start_tls = false;
    slapd.delete("cn=shop,dc=test");
    slapd.change("dn: cn=shop,dc=test\nobjectClass: posixGroup\ngidNumber: 1\nmemberUid: shop-editor");
    let ldap = &mut cluster.config.trefoil.sign_in.ldap;
    (ldap.group_base_dn, ldap.group_filter) = ("dc=test".to_owned(), "(memberUid={user})".to_owned());
    let session = with_password(&cluster.node(), "Shop-Editor", "secret").await.unwrap().unwrap();
    assert_eq!(role(&node, &session).await, EDITOR);
}

#[tokio::test]
#[ignore = "needs slapd"]
async fn sessions_follow_the_directory_and_outlive_its_outage() {
    let slapd = Slapd::start();
    let cluster = slapd.cluster();
    let node = cluster.node();
    let session = with_password(&node, "shop-editor", "secret").await.unwrap().unwrap();
    let token = personal_token(&node, &session).await.unwrap();
    slapd.delete("cn=shop,dc=test");
    cluster.advance(50);
    assert_eq!(role(&node, &session).await, VIEWER);
    slapd.delete(PERSON);
    cluster.advance(50);
    assert_rejected(&node, &session, "has ended").await;
    // A successor with the same DN does not revive the token.
    slapd.add_person();
    let successor = with_password(&node, "shop-editor", "secret").await.unwrap().unwrap();
    assert_rejected(&node, &token, "has ended").await;
    drop(slapd);
    cluster.advance(50);
    assert_eq!(role(&node, &successor).await, VIEWER);
    assert_fails(with_password(&node, "shop-editor", "secret").await, "LDAP server");
}

#[tokio::test]
#[ignore = "needs slapd"]
async fn an_account_loses_its_session_and_tokens_when_it_expires() {
    let slapd = Slapd::start();
    slapd.change(&format!(
        "dn: {PERSON}\nchangetype: modify\nadd: objectClass\nobjectClass: extensibleObject"
    ));
    // Each test begins on 2027-01-15 at 08:00 UTC, which is day 20,833. The last column has the minutes until the account ends.
    for (attribute, value, minutes) in [
        ("accountExpires", "0", None),
        ("accountExpires", "9223372036854775807", None),
        ("accountExpires", "134444772000000000", Some(60)),
        ("shadowExpire", "-1", None),
        ("shadowExpire", "20834", Some(16 * 60)),
        ("pwdEndTime", "99991231235959Z", None),
        ("pwdEndTime", "20270115090000.0Z", Some(60)),
        ("pwdEndTime", "202701150730-0230", Some(120)),
        ("pwdEndTime", "2027011512+01", Some(180)),
    ] {
        let set = |line: &str| {
            slapd.change(&format!("dn: {PERSON}\nchangetype: modify\nreplace: {attribute}\n{line}"));
        };
        let cluster = slapd.cluster();
        let node = cluster.node();
        let session = with_password(&node, "shop-editor", "secret").await.unwrap().unwrap();
        let token = personal_token(&node, &session).await.unwrap();
        set(&format!("{attribute}: {value}"));
        cluster.advance(minutes.unwrap_or(24 * 60) * 60 - 60);
        assert_eq!(role(&node, &session).await, EDITOR, "{attribute}: {value}");
        if minutes.is_some() {
            cluster.advance(60);
            assert_rejected(&node, &token, &format!("has expired: {attribute}")).await;
            assert_rejected(&node, &session, "has ended").await;
            assert_eq!(with_password(&node, "shop-editor", "secret").await.unwrap(), None);
        }
        set("");
    }
}

#[tokio::test]
#[ignore = "needs slapd"]
async fn credentials_follow_a_renamed_entry_and_not_its_name() {
    let slapd = Slapd::start();
    let rename = |dn: &str, rdn: &str| {
        slapd.change(&format!("dn: {dn}\nchangetype: modrdn\nnewrdn: {rdn}\ndeleteoldrdn: 1"))
    };
    let ada = "cn=Ada,dc=test";
    slapd.change(&format!("dn: {ada}\nobjectClass: inetOrgPerson\nsn: A\nuid: ada\nuserPassword: secret"));
    slapd.change(&format!("dn: cn=staff,dc=test\nchangetype: modify\nadd: member\nmember: {ada}"));
    let cluster = slapd.cluster();
    let node = cluster.node();
    let session = with_password(&node, "shop-editor", "secret").await.unwrap().unwrap();
    let token = personal_token(&node, &session).await.unwrap();
    let predecessor = with_password(&node, "ada", "secret").await.unwrap().unwrap();
    let foreign_token = personal_token(&node, &predecessor).await.unwrap();
    // This request puts the predecessor into the same round.
    assert_eq!(role(&node, &predecessor).await, VIEWER);
    slapd.delete(ada);
    rename(PERSON, "cn=Ada");
    cluster.advance(50);
    assert_eq!([role(&node, &session).await, role(&cluster.node(), &token).await], [VIEWER, VIEWER]);
    assert_rejected(&node, &predecessor, "has ended").await;
    assert_rejected(&node, &foreign_token, "has ended").await;

    // Only a sign-in tells the new user name.
    slapd.change(&format!("dn: {ada}\nchangetype: modify\nreplace: uid\nuid: editor"));
    rename(ada, "cn=Editor (shop)");
    cluster.advance(50);
    assert_rejected(&node, &token, "sign in again").await;
    with_password(&node, "editor", "secret").await.unwrap().unwrap();
    assert_eq!(role(&node, &token).await, EDITOR);
    assert!(!cluster.stored().await.1.contains(ada));
}
