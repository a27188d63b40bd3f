//! The 32-bit FNV hashes that other programs' protocols prescribe. The crate `fnv` has only FNV-1a with 64 bits.

const OFFSET_BASIS: u32 = 0x811c_9dc5;
const PRIME: u32 = 0x0100_0193;

/// Returns the FNV-1 hash of `bytes`.
pub fn fnv1(bytes: impl IntoIterator<Item = u8>) -> u32 {
    bytes.into_iter().fold(OFFSET_BASIS, |hash, byte| hash.wrapping_mul(PRIME) ^ u32::from(byte))
}

/// Returns the FNV-1a hash of `bytes`.
pub fn fnv1a(bytes: impl IntoIterator<Item = u8>) -> u32 {
    bytes.into_iter().fold(OFFSET_BASIS, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(PRIME))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_equal_the_published_test_vectors() {
        let texts = ["", "a", "foobar"];
        assert_eq!(texts.map(|text| fnv1(text.bytes())), [0x811c_9dc5, 0x050c_5d7e, 0x31f0_b262]);
        assert_eq!(texts.map(|text| fnv1a(text.bytes())), [0x811c_9dc5, 0xe40c_292c, 0xbf9c_f968]);
    }
}
