//! Parts that several query languages use.

pub mod engine;
pub mod eval;
pub mod join;
pub mod operators;
pub mod syntax;
pub(crate) mod words;

pub use template::go;
