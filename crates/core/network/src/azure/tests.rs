use super::*;
use crate::testing::serve;
use tokio::net::TcpListener;

/// The request for a token that `credential` leads to. It is sent once for two tokens.
async fn token_request(credential: AzureCredential) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let answer = r#"{"access_token": "t", "expires_in": 3599}"#.to_owned();
    let served = tokio::spawn(serve(listener, vec![answer]));
    let scope = AzureCloud::Public.monitor_scope();
    let identity = AzureIdentity::new(AzureCloud::Public, credential, scope).unwrap();
    let identity = AzureIdentity { authority: url, ..identity };
    for _ in 0..2 {
        assert_eq!(identity.token().await.unwrap(), "t");
    }
    served.await.unwrap().remove(0)
}

#[tokio::test]
async fn secrets_and_files_are_exchanged_for_tokens() {
    let tenant_id = "tenant".to_owned();
    let client_id = "client".to_owned();
    let secret = config::Secret::new("s");
    let request = token_request(AzureCredential::Secret {
        tenant_id: tenant_id.clone(),
        client_id: client_id.clone(),
        secret,
    });
    let request = request.await;
    assert!(request.starts_with("POST /tenant/oauth2/v2.0/token "), "{request}");
    let form = "grant_type=client_credentials&client_id=client&scope=https%3A%2F%2Fmonitor.azure.com%2F%2F.default&client_secret=s";
    assert!(request.ends_with(form), "{request}");
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("token");
    std::fs::write(&file, "jwt\n").unwrap();
    let token_file = file.display().to_string();
    let request = token_request(AzureCredential::Workload { tenant_id, client_id, token_file }).await;
    assert!(request.ends_with("jwt-bearer&client_assertion=jwt"), "{request}");
}

#[test]
fn clouds_have_several_names() {
    assert_eq!(AzureCloud::named("AzurePublicCloud").unwrap(), AzureCloud::Public);
    assert_eq!(AzureCloud::named("AzureChina").unwrap(), AzureCloud::China);
    assert!(AzureCloud::named("Azur").unwrap_err().to_string().contains("\"Azur\""));
}
