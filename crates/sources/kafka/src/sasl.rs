//! Authenticates to a broker with SASL: PLAIN (RFC 4616), SCRAM (RFC 5802) or OAUTHBEARER (RFC 7628).

use crate::connection::Connection;
use crate::protocol::{SaslAuthenticate, SaslHandshake};
use aws_lc_rs::{constant_time, digest, hmac, pbkdf2};
use base::{Error, Result};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use config::kafka::KafkaSaslConfig;
use network::TokenSource;
use std::num::NonZeroU32;

const PLAIN: &str = "PLAIN";
const SCRAM_256: &str = "SCRAM-SHA-256";
const SCRAM_512: &str = "SCRAM-SHA-512";
const OAUTHBEARER: &str = "OAUTHBEARER";
/// Maximum SCRAM iteration count that a broker may ask for. Kafka allows 16,384.
const ROUNDS_MAX: u32 = 100_000;

/// Checked credentials.
pub struct Sasl {
    mechanism: &'static str,
    config: KafkaSaslConfig,
    tokens: Option<TokenSource>,
}

impl Sasl {
    pub fn new(config: &KafkaSaslConfig) -> Result<Self> {
        let name = match config.mechanism.as_str() {
            "" if config.oauth2.is_some() => OAUTHBEARER,
            "" => PLAIN,
            name => name,
        };
        let known = [PLAIN, SCRAM_256, SCRAM_512, OAUTHBEARER];
        let Some(mechanism) = known.into_iter().find(|known| known.eq_ignore_ascii_case(name)) else {
            return Err(Error::invalid(format!(
                "sasl_config.mechanism is one of {}, not {name:?}",
                known.join(", ")
            )));
        };
        let has_password = !config.password.reveal().is_empty() || !config.password_file.is_empty();
        let (is_complete, needed) = match mechanism {
            OAUTHBEARER => {
                (has_password || config.oauth2.is_some(), "oauth2, or a token in password or password_file")
            }
            _ => (has_password && !config.user.is_empty(), "user, and password or password_file"),
        };
        if !is_complete {
            return Err(Error::invalid(format!("sasl_config with {mechanism} needs {needed}")));
        }
        let tokens =
            config.oauth2.as_ref().filter(|_| mechanism == OAUTHBEARER).map(TokenSource::new).transpose()?;
        Ok(Self { mechanism, config: config.clone(), tokens })
    }

    pub async fn authenticate(&self, connection: &mut Connection) -> Result<()> {
        let password = match &self.tokens {
            Some(tokens) => tokens.token().await?,
            None => network::secret(self.config.password.reveal(), &self.config.password_file)?,
        };
        connection.call(&SaslHandshake(self.mechanism)).await?;
        let user = &self.config.user;
        match self.mechanism {
            PLAIN => connection.call(&SaslAuthenticate(&format!("\0{user}\0{password}"))).await.map(drop),
            OAUTHBEARER => self.show_token(connection, &password).await,
            _ => {
                let scram = Scram::new(self.mechanism, user, &BASE64.encode(rand::random::<[u8; 24]>()));
                let challenge = connection.call(&SaslAuthenticate(&format!("n,,{}", scram.first))).await?;
                let (proof, expected) = scram.prove(&password, &challenge)?;
                let last = connection.call(&SaslAuthenticate(&proof)).await?;
                let signature = last.split(',').next().unwrap_or_default();
                constant_time::verify_slices_are_equal(signature.as_bytes(), expected.as_bytes()).map_err(
                    |_| Error::unavailable("SCRAM: the broker does not prove that it knows the password"),
                )
            }
        }
    }

    async fn show_token(&self, connection: &mut Connection, token: &str) -> Result<()> {
        let extensions: String =
            self.config.extensions.iter().map(|(name, value)| format!("{name}={value}\x01")).collect();
        let message = format!("n,,\x01auth=Bearer {token}\x01{extensions}\x01");
        let result = match connection.call(&SaslAuthenticate(&message)).await {
            Ok(reason) if reason.is_empty() => return Ok(()),
            Ok(reason) => Err(Error::unavailable(format!("the broker rejects the token: {reason:.300}"))),
            Err(error) => Err(error),
        };
        if let Some(tokens) = &self.tokens {
            tokens.note_refusal().await;
        }
        result
    }
}

/// One exchange of SCRAM.
struct Scram {
    keys: pbkdf2::Algorithm,
    signatures: hmac::Algorithm,
    nonce: String,
    /// First message of the client, without its header.
    first: String,
}

impl Scram {
    fn new(mechanism: &str, user: &str, nonce: &str) -> Self {
        let (keys, signatures) = match mechanism {
            SCRAM_256 => (pbkdf2::PBKDF2_HMAC_SHA256, hmac::HMAC_SHA256),
            _ => (pbkdf2::PBKDF2_HMAC_SHA512, hmac::HMAC_SHA512),
        };
        let user = user.replace('=', "=3D").replace(',', "=2C");
        Self { keys, signatures, nonce: nonce.to_owned(), first: format!("n={user},r={nonce}") }
    }

    /// Answers the broker's `challenge`. Returns the client's final message, and the server signature that
    /// the broker must reply with.
    fn prove(&self, password: &str, challenge: &str) -> Result<(String, String)> {
        let field = |name: &str| challenge.split(',').find_map(|field| field.strip_prefix(name));
        let nonce = field("r=").filter(|nonce| nonce.starts_with(&self.nonce));
        let salt = field("s=").and_then(|salt| BASE64.decode(salt).ok());
        let rounds = field("i=").and_then(|rounds| rounds.parse::<NonZeroU32>().ok());
        let rounds = rounds.filter(|rounds| (4096..=ROUNDS_MAX).contains(&rounds.get()));
        let (Some(nonce), Some(salt), Some(rounds)) = (nonce, salt, rounds) else {
            return Err(Error::unavailable(format!(
                "SCRAM: the broker's challenge {challenge:.200} is not valid"
            )));
        };
        let hash = self.signatures.digest_algorithm();
        let mut salted = vec![0; hash.output_len()];
        pbkdf2::derive(self.keys, rounds, &salt, password.as_bytes(), &mut salted);
        let sign =
            |key: &[u8], text: &str| hmac::sign(&hmac::Key::new(self.signatures, key), text.as_bytes());
        // `biws` is the base64 form of the header `n,,`, which declares that there is no channel binding.
        let last = format!("c=biws,r={nonce}");
        let exchange = format!("{},{challenge},{last}", self.first);
        let key = sign(&salted, "Client Key");
        let signature = sign(digest::digest(hash, key.as_ref()).as_ref(), &exchange);
        let proof: Vec<u8> = key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b).collect();
        let of_broker = sign(sign(&salted, "Server Key").as_ref(), &exchange);
        Ok((format!("{last},p={}", BASE64.encode(proof)), format!("v={}", BASE64.encode(of_broker))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scram_gives_the_example_of_rfc_7677() {
        let scram = Scram::new(SCRAM_256, "user", "rOprNGfwEbeRWgbNEkqO");
        let challenge =
            "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
        let (proof, expected) = scram.prove("pencil", challenge).unwrap();
        assert!(proof.ends_with(",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="), "{proof}");
        assert_eq!(expected, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
        for wrong in [challenge.replace("i=4096", "i=1"), challenge.replace("r=rO", "r=xx")] {
            assert!(scram.prove("pencil", &wrong).is_err(), "{wrong}");
        }
    }
}
