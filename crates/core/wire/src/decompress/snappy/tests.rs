use super::*;
use proptest::prelude::*;

/// Output of the decoder in the `snap` crate, to compare with.
fn expected(body: &[u8]) -> Option<Vec<u8>> {
    (!body.is_empty()).then(|| snap::raw::Decoder::new().decompress_vec(body).ok()).flatten()
}

fn decoded(body: &[u8], buffer: &mut Vec<u8>) -> Option<Vec<u8>> {
    snappy(body, 1 << 20, buffer).ok().map(<[u8]>::to_vec)
}

/// Texts with repetitions at short and long distances.
fn text() -> impl Strategy<Value = Vec<u8>> {
    let word = prop_oneof![
        3 => "[a-d]{1,4}",
        2 => "(level=info |status=200 |aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa|abababababababababab)",
        1 => "[ -~]{0,90}",
    ];
    proptest::collection::vec(word, 0..200).prop_map(|words| words.concat().into_bytes())
}

/// An element of a block. Its offset may be invalid.
fn element() -> impl Strategy<Value = Vec<u8>> {
    let literal = (0u8..60, any::<u8>())
        .prop_map(|(len, byte)| [vec![len << 2], vec![byte; usize::from(len) + 1]].concat());
    let long = (1usize..300).prop_map(|len| {
        let encoded_len = (len - 1) as u16;
        [vec![61 << 2], encoded_len.to_le_bytes().to_vec(), vec![b'x'; len]].concat()
    });
    let near = (0u8..64, any::<u8>()).prop_map(|(upper, back)| vec![upper << 2 | 1, back]);
    let far = (0u8..64, 0u16..400)
        .prop_map(|(len, back)| [vec![len << 2 | 2], back.to_le_bytes().to_vec()].concat());
    let farthest = (0u8..64, 0u32..400)
        .prop_map(|(len, back)| [vec![len << 2 | 3], back.to_le_bytes().to_vec()].concat());
    prop_oneof![4 => literal, 1 => long, 4 => near, 4 => far, 2 => farthest]
}

/// Length of the output of `elements`.
fn output_len(elements: &[Vec<u8>]) -> usize {
    let size = |element: &Vec<u8>| match (element[0] & 3, usize::from(element[0] >> 2)) {
        (0, upper) if upper < 60 => upper + 1,
        (0, _) => element.len() - 3,
        (1, upper) => (upper & 7) + 4,
        (_, upper) => upper + 1,
    };
    elements.iter().map(size).sum()
}

proptest! {
    #[test]
    fn decompresses_what_the_library_compresses(texts in proptest::collection::vec(text(), 1..4)) {
        let mut buffer = Vec::new();
        for text in texts {
            let body = snap::raw::Encoder::new().compress_vec(&text).unwrap();
            prop_assert_eq!(decoded(&body, &mut buffer), Some(text));
        }
    }

    #[test]
    fn any_elements_are_decoded_as_by_the_library(
        elements in proptest::collection::vec(element(), 0..12),
        more in 0usize..3,
        cut in 0usize..40,
    ) {
        let mut body = Vec::new();
        model::varint::put(&mut body, (output_len(&elements) + more / 2) as u64);
        body.extend(elements.concat());
        body.truncate(body.len().saturating_sub(cut.saturating_sub(30)).max(1));
        let mut buffer = vec![7; 300];
        // The library does not check the ratio of output to input.
        if let Some(text) = expected(&body).filter(|text| text.len() / RATIO_MAX <= body.len()) {
            prop_assert_eq!(decoded(&body, &mut buffer), Some(text));
        } else {
            prop_assert_eq!(decoded(&body, &mut buffer), None);
        }
    }

    #[test]
    fn copies_in_long_blocks_are_decoded_as_by_the_library(
        before in 1usize..250_000,
        copies in proptest::collection::vec((0u8..64, any::<u16>()), 0..3000),
    ) {
        let encoded_len = (before - 1) as u32;
        let mut elements = vec![[&[62 << 2], &encoded_len.to_le_bytes()[..3]].concat()];
        elements.push((0..before).map(|at| (at * 31 % 251) as u8).collect());
        elements.extend(copies.iter().map(|(len, back)| [vec![len << 2 | 2], back.to_le_bytes().to_vec()].concat()));
        let mut body = Vec::new();
        model::varint::put(&mut body, (before + output_len(&elements[2..])) as u64);
        body.extend(elements.concat());
        prop_assert_eq!(decoded(&body, &mut Vec::new()), expected(&body));
    }

    #[test]
    fn any_bytes_are_decoded_as_by_the_library(body in proptest::collection::vec(any::<u8>(), 0..80)) {
        if snap::raw::decompress_len(&body).is_ok_and(|size| size < 1 << 16 && size / RATIO_MAX <= body.len()) {
            prop_assert_eq!(decoded(&body, &mut Vec::new()), expected(&body));
        }
    }
}
