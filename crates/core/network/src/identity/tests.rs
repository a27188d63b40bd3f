use super::*;
use config::cloud::{AzureApplicationConfig, AzureEnvironmentConfig};

fn error(options: IdentityOptions<'_>, client: &ClientOptions) -> String {
    options.open(client).err().map(|error| error.to_string()).unwrap_or_default()
}

#[test]
fn a_server_has_one_identity() {
    let client = ClientOptions::default();
    let sigv4 = AmazonIdentityConfig::default();
    assert!(IdentityOptions::default().open(&client).unwrap().is_none());
    let amazon = IdentityOptions { sigv4: Some(&sigv4), ..IdentityOptions::default() };
    assert!(matches!(amazon.open(&client), Ok(Some(Identity::Amazon(_)))));
    let google = GoogleTokenConfig::default();
    let both = IdentityOptions { google_iam: Some(&google), ..amazon };
    assert!(error(both, &client).contains("at most one of"));
    let basic_auth = BasicAuthConfig { username: "u".to_owned(), ..BasicAuthConfig::default() };
    assert!(error(amazon, &ClientOptions { basic_auth, ..client }).contains("at most one of"));
}

#[test]
fn credentials_for_azure_are_complete() {
    let client = ClientOptions::default();
    let with = |config: &AzureTokenConfig| {
        error(IdentityOptions { azuread: Some(config), ..IdentityOptions::default() }, &client)
    };
    let sdk =
        AzureTokenConfig { sdk: Some(AzureEnvironmentConfig::default()), ..AzureTokenConfig::default() };
    assert_eq!(with(&sdk), "");
    assert!(with(&AzureTokenConfig::default()).contains("exactly one"));
    assert!(with(&AzureTokenConfig { cloud: "Mars".to_owned(), ..sdk.clone() }).contains("\"Mars\""));
    let oauth = Some(AzureApplicationConfig::default());
    assert!(
        with(&AzureTokenConfig { oauth, sdk: None, ..sdk })
            .contains("azuread.oauth.client_secret is missing")
    );
}
