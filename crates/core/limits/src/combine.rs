//! Rules by which limits are combined for several tenants, and divided among nodes.

/// Declares [`Limits`](crate::Limits) like [`settings`](base::setting::settings). `=>` follows the default of each limit, and then a word
/// that says which value holds for a query of several tenants:
///
/// | word | value |
/// |---|---|
/// | `smallest` | the smallest; 0 means no limit |
/// | `lowest` | the smallest, also if it is 0 |
/// | `longest` | the longest; 0 means never |
/// | `largest` | the largest |
/// | `every` | `true` if all tenants have it |
/// | `joined` | the entries of all tenants |
/// | `first` | that of the first tenant, for limits that no query of several tenants uses |
///
/// The word `shared` may follow, for a limit of which each distributor of a cluster gets an equal part.
macro_rules! limits {
    (
        $(#[$meta:meta])*
        pub struct Limits {
            $(
                $(#[doc = $doc:literal])+
                $field:ident : $type:ty $(= $default:expr)? => $combined:ident $($shared:ident)?
            ),* $(,)?
        }
    ) => {
        base::setting::settings! {
            $(#[$meta])*
            pub struct Limits {
                $( $(#[doc = $doc])+ $field: $type $(= $default)?, )*
            }
        }

        impl Limits {
            /// Limits of a query that reads the rows of a tenant with these limits and of one with those of `other`.
            #[must_use]
            pub fn combined(&self, other: &Self) -> Self {
                Self { $( $field: combine::$combined(&self.$field, &other.$field), )* }
            }

            /// The part that one of `count` distributors keeps.
            #[must_use]
            pub fn part(&self, count: usize) -> Self {
                let mut part = self.clone();
                $( $( part.$field = combine::$shared(self.$field, count); )? )*
                part
            }
        }
    };
}

pub(super) use limits;

pub fn smallest<T: Ord + Default + Copy>(a: &T, b: &T) -> T {
    let none = T::default();
    if *a == none || (*b != none && b < a) { *b } else { *a }
}

pub fn lowest<T: Ord + Copy>(a: &T, b: &T) -> T {
    *a.min(b)
}

pub fn longest<T: Ord + Default + Copy>(a: &T, b: &T) -> T {
    let never = T::default();
    if *a == never || *b == never { never } else { *a.max(b) }
}

pub fn largest<T: Ord + Copy>(a: &T, b: &T) -> T {
    *a.max(b)
}

pub fn every(a: &bool, b: &bool) -> bool {
    *a && *b
}

pub fn joined<T: Clone>(a: &[T], b: &[T]) -> Vec<T> {
    [a, b].concat()
}

pub fn first<T: Clone>(first: &T, _: &T) -> T {
    first.clone()
}

/// A part is never 0, which would mean no limit.
pub fn shared(whole: usize, count: usize) -> usize {
    whole.div_ceil(count)
}
