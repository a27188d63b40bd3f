//! Names of fields in objects, as keys of configuration files.

/// Converts `httpSDConfigs` to `http_sd_configs`.
pub fn snake_case(field: &str) -> String {
    let letters: Vec<char> = field.chars().collect();
    let mut key = String::new();
    for (at, letter) in letters.iter().enumerate() {
        let follows_small = at > 0 && !letters[at - 1].is_ascii_uppercase();
        let begins_word = at > 0 && letters.get(at + 1).is_some_and(char::is_ascii_lowercase);
        if letter.is_ascii_uppercase() && (follows_small || begins_word) {
            key.push('_');
        }
        key.push(letter.to_ascii_lowercase());
    }
    key
}
