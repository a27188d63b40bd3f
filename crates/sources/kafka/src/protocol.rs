//! Encodes requests and decodes responses of Kafka's protocol, without any I/O. It uses the versions without
//! tagged fields, which all brokers from 1.0 to 4 support. Only the optional request in [`topic_id`] has
//! tagged fields.

pub mod codec;
pub mod group;
pub mod log;
pub mod topic_id;

use base::{Error, Result};
use bytes::Bytes;
use codec::{Reader, Writer};
use std::ops::RangeInclusive;

/// A request and its answer.
pub trait Request: Sync {
    /// Name in messages.
    const NAME: &'static str;
    /// Number of the API.
    const KEY: i16;
    /// Versions that [`Request::write`] and [`Request::read`] know.
    const VERSIONS: RangeInclusive<i16>;
    /// Content of the answer.
    type Answer;

    /// Writes the body of the request.
    fn write(&self, version: i16, out: &mut Writer);

    /// Reads the body of the answer.
    fn read(version: i16, answer: &mut Reader) -> Result<Self::Answer>;

    /// The field of the answer with the milliseconds for which a quota mutes the connection (KIP-219).
    fn throttle_field(_version: i16, answer: &[u8]) -> Option<&[u8; 4]> {
        answer.first_chunk()
    }

    /// The answer to assume from a broker that lacks the request, if the client can do without it.
    fn fallback() -> Option<Self::Answer> {
        None
    }
}

/// Decodes `bytes` as the answer to every request in every version. It exists for the fuzz target.
pub fn decode_as_every_answer(bytes: &[u8]) {
    fn decode<R: Request>(bytes: &Bytes) {
        for version in R::VERSIONS {
            _ = (R::throttle_field(version, bytes), R::read(version, &mut Reader(bytes.clone())));
        }
    }
    let decoders: [fn(&Bytes); _] = [
        decode::<ApiVersions>,
        decode::<SaslHandshake<'_>>,
        decode::<SaslAuthenticate<'_>>,
        decode::<group::FindCoordinator<'_>>,
        decode::<group::JoinGroup<'_>>,
        decode::<group::SyncGroup<'_>>,
        decode::<group::Heartbeat<'_>>,
        decode::<group::LeaveGroup<'_>>,
        decode::<group::OffsetCommit<'_>>,
        decode::<group::OffsetFetch<'_>>,
        decode::<log::Metadata<'_>>,
        decode::<log::Produce<'_>>,
        decode::<log::Fetch<'_>>,
        decode::<log::ListOffsets<'_>>,
        decode::<log::OffsetForLeaderEpoch<'_>>,
        decode::<topic_id::TopicIds<'_>>,
    ];
    let bytes = Bytes::copy_from_slice(bytes);
    decoders.iter().for_each(|decode| decode(&bytes));
}

/// Marks an unknown leader epoch. Brokers before Kafka 2.1 report none.
pub const NO_EPOCH: i32 = -1;

/// A place in a partition. An unclean election gives the same offsets to other records, so the offset alone does not identify it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    pub offset: i64,
    /// Leader epoch of the record before `offset`.
    pub epoch: i32,
}

/// A partition of a topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PartitionId {
    pub topic: String,
    pub index: i32,
}

impl std::fmt::Display for PartitionId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "partition {} of topic {}", self.index, self.topic)
    }
}

/// Error code in an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Code(pub i16);

impl Code {
    pub const NONE: Self = Self(0);
    pub const OFFSET_OUT_OF_RANGE: Self = Self(1);
    pub const UNKNOWN_TOPIC: Self = Self(3);
    pub const MESSAGE_TOO_LARGE: Self = Self(10);
    pub const BATCH_TOO_LARGE: Self = Self(18);
    pub const ILLEGAL_GENERATION: Self = Self(22);
    pub const UNKNOWN_MEMBER: Self = Self(25);
    pub const REBALANCE_IN_PROGRESS: Self = Self(27);
    pub const TOPIC_FORBIDDEN: Self = Self(29);
    pub const UNSUPPORTED_FORMAT: Self = Self(43);
    pub const UNSUPPORTED_COMPRESSION: Self = Self(76);
    pub const MEMBER_ID_REQUIRED: Self = Self(79);

    /// Turns the code into an error about `subject`, unless it is [`Code::NONE`].
    pub fn check(self, subject: impl std::fmt::Display) -> Result<()> {
        if self == Self::NONE {
            return Ok(());
        }
        Err(Error::unavailable(format!("{subject}: {} (error {} of Kafka)", self.meaning(), self.0)))
    }

    /// Whether the code, in an answer of the coordinator, concerns one topic and not the whole group.
    pub fn is_about_topic(self) -> bool {
        matches!(self, Self::UNKNOWN_TOPIC | Self::TOPIC_FORBIDDEN)
    }

    fn meaning(self) -> &'static str {
        match self.0 {
            1 => "the offset is outside of the partition",
            2 => "the broker finds a batch damaged",
            3 => "the topic or partition does not exist",
            5 => "there is no leader",
            6 => "the broker is not the leader",
            7 => "the replicas have not answered in time",
            10 | 18 => "the batch is larger than the topic allows",
            14..=16 => "the coordinator of the group is not available",
            17 => "the name of the topic is not valid",
            19 | 20 => "too few replicas are in sync",
            22 | 25 => "the group has removed this member",
            23 => "the other members of the group are of another kind; choose another group_id",
            26 => "the brokers do not allow this session_timeout",
            27 => "the group is rebalancing",
            29 => "the user has no permission for the topic",
            30 => "the user has no permission for the group",
            32 => {
                "the topic does not allow the time of a record; compare the clocks of this host and the broker"
            }
            33 => "the broker does not have this SASL mechanism",
            43 => "the broker does not support the format or compression of the batch",
            56 => "a disk of the broker has failed",
            58 => "the broker rejects the credentials",
            74 | 75 | 78 => "the leader is changing",
            76 => "the broker does not have this compression",
            81 => "the group has reached group.max.size of the brokers",
            87 => "the topic does not allow such records; a compacted one needs keys",
            _ => "the broker rejects the request",
        }
    }
}

/// Requests the versions of each API that a broker knows.
pub struct ApiVersions;

impl Request for ApiVersions {
    const NAME: &'static str = "ApiVersions";
    const KEY: i16 = 18;
    const VERSIONS: RangeInclusive<i16> = 0..=0;
    type Answer = Vec<(i16, RangeInclusive<i16>)>;

    fn write(&self, _: i16, _: &mut Writer) {}

    fn throttle_field(_: i16, _: &[u8]) -> Option<&[u8; 4]> {
        None
    }

    fn read(_: i16, answer: &mut Reader) -> Result<Self::Answer> {
        answer.code()?.check(Self::NAME)?;
        answer.array(|api| Ok((api.i16()?, api.i16()?..=api.i16()?)))
    }
}

/// Chooses a mechanism of SASL.
pub struct SaslHandshake<'a>(pub &'a str);

impl Request for SaslHandshake<'_> {
    const NAME: &'static str = "SaslHandshake";
    const KEY: i16 = 17;
    const VERSIONS: RangeInclusive<i16> = 1..=1;
    type Answer = ();

    fn write(&self, _: i16, out: &mut Writer) {
        out.text(self.0);
    }

    fn throttle_field(_: i16, _: &[u8]) -> Option<&[u8; 4]> {
        None
    }

    fn read(_: i16, answer: &mut Reader) -> Result<()> {
        let code = answer.code()?;
        code.check(format_args!("SASL, of which the broker has {:?}", answer.array(Reader::text)?))
    }
}

/// A message of a mechanism of SASL.
pub struct SaslAuthenticate<'a>(pub &'a str);

impl Request for SaslAuthenticate<'_> {
    const NAME: &'static str = "SaslAuthenticate";
    const KEY: i16 = 36;
    const VERSIONS: RangeInclusive<i16> = 0..=0;
    type Answer = String;

    fn write(&self, _: i16, out: &mut Writer) {
        out.bytes(self.0.as_bytes());
    }

    fn throttle_field(_: i16, _: &[u8]) -> Option<&[u8; 4]> {
        None
    }

    fn read(_: i16, answer: &mut Reader) -> Result<String> {
        let code = answer.code()?;
        code.check(format_args!("SASL {:?}", answer.text()?))?;
        Ok(String::from_utf8_lossy(&answer.bytes()?).into_owned())
    }
}
