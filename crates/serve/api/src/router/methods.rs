//! Registers handlers for HTTP methods. Every handler becomes an [`Endpoint`] first, so that axum's routing is compiled once and not
//! for each of them.

use crate::context::Context;
use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use axum::routing::MethodRouter;
use model::BoxFuture;
use std::sync::Arc;

type ResponseFuture = BoxFuture<'static, Response>;

/// A handler whose type is erased.
#[derive(Clone)]
struct Endpoint(Arc<dyn Fn(Request, Context) -> ResponseFuture + Send + Sync>);

impl Endpoint {
    fn new<T>(handler: impl Handler<T, Context, Future = ResponseFuture>) -> Self {
        Self(Arc::new(move |request, context| handler.clone().call(request, context)))
    }
}

impl Handler<(), Context> for Endpoint {
    type Future = ResponseFuture;

    fn call(self, request: Request, context: Context) -> ResponseFuture {
        (self.0)(request, context)
    }
}

/// The handlers of one path.
pub type Methods = MethodRouter<Context>;

/// Registers `handler` for GET and HEAD.
pub fn get<T>(handler: impl Handler<T, Context, Future = ResponseFuture>) -> Methods {
    axum::routing::get(Endpoint::new(handler))
}

/// Registers `handler` for POST.
pub fn post<T>(handler: impl Handler<T, Context, Future = ResponseFuture>) -> Methods {
    axum::routing::post(Endpoint::new(handler))
}

/// Registers `handler` for DELETE.
pub fn delete<T>(handler: impl Handler<T, Context, Future = ResponseFuture>) -> Methods {
    axum::routing::delete(Endpoint::new(handler))
}

/// Registers `handler` for GET with parameters in the URL and for POST with parameters in a form.
pub fn get_or_post<T>(handler: impl Handler<T, Context, Future = ResponseFuture>) -> Methods {
    let endpoint = Endpoint::new(handler);
    axum::routing::get(endpoint.clone()).post(endpoint)
}

/// Adds handlers for further methods of the same path.
pub trait MoreMethods {
    fn and_post<T>(self, handler: impl Handler<T, Context, Future = ResponseFuture>) -> Self;
    fn and_put<T>(self, handler: impl Handler<T, Context, Future = ResponseFuture>) -> Self;
    fn and_delete<T>(self, handler: impl Handler<T, Context, Future = ResponseFuture>) -> Self;
}

impl MoreMethods for Methods {
    fn and_post<T>(self, handler: impl Handler<T, Context, Future = ResponseFuture>) -> Self {
        self.post(Endpoint::new(handler))
    }

    fn and_put<T>(self, handler: impl Handler<T, Context, Future = ResponseFuture>) -> Self {
        self.put(Endpoint::new(handler))
    }

    fn and_delete<T>(self, handler: impl Handler<T, Context, Future = ResponseFuture>) -> Self {
        self.delete(Endpoint::new(handler))
    }
}
