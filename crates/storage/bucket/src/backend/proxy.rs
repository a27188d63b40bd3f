//! Makes `NO_PROXY` mean the same for a bucket as for all other requests. The HTTP client of `object_store` has other rules.

use async_trait::async_trait;
use network::proxy::Proxies;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService, ReqwestConnector,
};
use reqwest::Url;

/// Creates clients that use the proxies of the environment.
#[derive(Debug)]
pub struct ProxyConnector;

struct ProxyRouter {
    proxies: Proxies,
    direct: HttpClient,
    by_proxy: Vec<(Url, HttpClient)>,
}

impl HttpConnector for ProxyConnector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let proxies = Proxies::from_environment();
        let library = ReqwestConnector::default();
        let Some(any) = proxies.urls().next() else { return library.connect(options) };
        let through = |proxy: &Url| options.clone().with_proxy_url(proxy.as_str());
        // A client ignores the environment only if it has an explicit proxy, so the direct client gets a proxy that excludes all hosts.
        let direct = library.connect(&through(any).with_proxy_excludes("*,0.0.0.0/0,::/0"))?;
        let by_proxy = proxies.urls().map(|proxy| Ok((proxy.clone(), library.connect(&through(proxy))?)));
        let by_proxy = by_proxy.collect::<object_store::Result<_>>()?;
        Ok(HttpClient::new(ProxyRouter { proxies, direct, by_proxy }))
    }
}

// `Debug` is written by hand, because a proxy URL can contain a password.
impl std::fmt::Debug for ProxyRouter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ProxyRouter")
    }
}

#[async_trait]
impl HttpService for ProxyRouter {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let proxy = Url::parse(&request.uri().to_string()).ok().and_then(|url| self.proxies.of(&url));
        let found = self.by_proxy.iter().find(|(url, _)| Some(url) == proxy);
        let client = found.map_or(&self.direct, |(_, client)| client);
        client.execute(request).await
    }
}
