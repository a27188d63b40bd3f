use super::*;
use proptest::prelude::*;

#[test]
fn values_are_decoded_once() {
    let page = CachedPage::default();
    let decoded = page.get_or_insert(CacheKey::Times, || Ok(vec![1i64, 2])).unwrap();
    let again = page.get_or_insert(CacheKey::Times, || Err(base::Error::bug("decoded again"))).unwrap();
    assert!(Arc::ptr_eq(&decoded, &again));
    assert_eq!(page.get::<Vec<i64>>(&CacheKey::Times).as_deref(), Some(&vec![1, 2]));
    assert!(page.get::<Vec<i64>>(&CacheKey::Ends).is_none());
    assert!(page.held_bytes() >= 16);
    let failed = page.get_or_insert::<Vec<u32>>(CacheKey::Ends, || Err(base::Error::corrupt("no column")));
    assert!(failed.is_err() && page.get::<Vec<u32>>(&CacheKey::Ends).is_none());
}

#[test]
fn few_subsets_of_rows_are_cached() {
    let page = CachedPage::default();
    let fields = FieldProjection::new(model::fields::LineFormat::Json, Vec::new());
    let key = |rows: u128| CacheKey::FieldsOfRows(fields.clone(), rows);
    page.insert(CacheKey::Times, vec![0i64; 100]);
    let before = page.held_bytes();
    for rows in 0..SPECIFIC_ENTRIES_MAX as u128 {
        page.insert(key(rows), vec![0u32; 1000]);
    }
    let full = page.held_bytes();
    assert!(page.get::<Vec<u32>>(&key(0)).is_some() && full >= before + 8 * 4000);
    page.insert(key(99), vec![0u32; 1000]);
    assert!(page.get::<Vec<u32>>(&key(0)).is_none() && page.get::<Vec<u32>>(&key(99)).is_some());
    assert!(page.get::<Vec<i64>>(&CacheKey::Times).is_some());
    assert_eq!(page.held_bytes() - before, (full - before) / 8);
}

#[test]
fn columns_are_cached_even_if_results_are_not() {
    let fields = FieldProjection::new(model::fields::LineFormat::Json, Vec::new());
    let column = CacheKey::Fields(fields.clone());
    let result = CacheKey::FieldsOfRows(fields, 1);
    for caches_results in [true, false] {
        let page = CachedPage::new(caches_results);
        page.insert(column.clone(), vec![1u32]);
        assert_eq!(*page.insert(result.clone(), vec![2u32]), [2]);
        assert!(page.get::<Vec<u32>>(&column).is_some());
        assert_eq!(page.get::<Vec<u32>>(&result).is_some(), caches_results);
    }
}

proptest! {
    /// Compares with a flag for each byte.
    #[test]
    fn cached_bytes_are_not_missing(
        added in prop::collection::vec((0u64..60, 0u64..20), 0..12),
        (start, len) in (0u64..60, 0u64..20),
    ) {
        let body: Vec<u8> = (0..80).collect();
        let page = CachedPage::default();
        let mut is_cached = [false; 80];
        for (start, len) in added {
            let range = start as usize..(start + len) as usize;
            page.add(start, &body[range.clone()]);
            is_cached[range].fill(true);
        }
        let parts = page.parts();
        for part in &parts {
            prop_assert_eq!(&part.bytes[..], &body[part.start as usize..part.end() as usize]);
        }
        prop_assert!(parts.is_sorted_by(|a, b| a.end() <= b.start));
        let held: usize = parts.iter().map(|part| part.bytes.len()).sum();
        prop_assert_eq!(held, is_cached.iter().filter(|is_cached| **is_cached).count());
        let range = start..start + len;
        let missing = page.missing(std::slice::from_ref(&range));
        let missing: Vec<u64> = missing.into_iter().flatten().collect();
        let expected: Vec<u64> = range.filter(|at| !is_cached[*at as usize]).collect();
        prop_assert_eq!(missing, expected);
    }
}
