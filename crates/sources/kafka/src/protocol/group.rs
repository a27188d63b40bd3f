//! Requests to the coordinator of a consumer group. Each response begins with the four-byte throttle time,
//! which `read` skips.

use super::codec::{Reader, Writer};
use super::log::address;
use super::{Code, NO_EPOCH, PartitionId, Position, Request};
use base::Result;
use bytes::Bytes;
use std::ops::RangeInclusive;

/// The length that marks a byte string as null.
const NULL: i32 = -1;

/// A member in one generation of its group.
#[derive(Clone, Debug, Default)]
pub struct Member {
    pub group: String,
    pub generation: i32,
    /// Empty until the coordinator has given one.
    pub id: String,
}

impl Member {
    fn write<'w>(&self, out: &'w mut Writer) -> &'w mut Writer {
        out.text(&self.group).i32(self.generation).text(&self.id)
    }
}

/// Requests the address of a group's coordinator.
pub struct FindCoordinator<'a>(pub &'a str);

impl Request for FindCoordinator<'_> {
    const NAME: &'static str = "FindCoordinator";
    const KEY: i16 = 10;
    const VERSIONS: RangeInclusive<i16> = 1..=1;
    type Answer = String;

    fn write(&self, _: i16, out: &mut Writer) {
        out.text(self.0).i8(0);
    }

    fn read(_: i16, answer: &mut Reader) -> Result<String> {
        answer.skip(4)?.code()?.check(Self::NAME)?;
        let _message = answer.text()?;
        let _broker = answer.i32()?;
        address(answer)
    }
}

/// Joins the next generation of a group. The response arrives once all members have joined.
pub struct JoinGroup<'a> {
    pub member: &'a Member,
    pub session_timeout_ms: i32,
    pub rebalance_timeout_ms: i32,
    /// Names of assignors, the preferred one first.
    pub assignors: &'a [&'a str],
    pub topics: &'a [String],
}

pub struct Generation {
    pub code: Code,
    pub generation: i32,
    pub assignor: String,
    pub member_id: String,
    /// All members. Only the leader of the group gets them.
    pub members: Vec<Subscription>,
}

/// The request of one member, as the leader of the group sees it.
#[derive(Clone, Debug)]
pub struct Subscription {
    pub member_id: String,
    pub topics: Vec<String>,
    /// Partitions that the member goes on reading during the rebalance (KIP-429). This client gives up all before it joins.
    pub owned: Assignment,
}

impl Request for JoinGroup<'_> {
    const NAME: &'static str = "JoinGroup";
    const KEY: i16 = 11;
    const VERSIONS: RangeInclusive<i16> = 2..=4;
    type Answer = Generation;

    fn write(&self, _: i16, out: &mut Writer) {
        let mut subscription = Writer::default();
        subscription.i16(0).array(self.topics, |out, topic| _ = out.text(topic)).i32(NULL);
        out.text(&self.member.group).i32(self.session_timeout_ms).i32(self.rebalance_timeout_ms);
        out.text(&self.member.id).text("consumer");
        out.array(self.assignors, |out, name| _ = out.text(name).bytes(&subscription.0));
    }

    fn read(_: i16, answer: &mut Reader) -> Result<Generation> {
        let code = answer.skip(4)?.code()?;
        let generation = answer.i32()?;
        let assignor = answer.text()?;
        let _leader = answer.text()?;
        let member_id = answer.text()?;
        let members = answer.array(|member| {
            let id = member.text()?;
            let mut subscription = Reader(member.bytes()?);
            let version = subscription.i16()?;
            let topics = subscription.array(Reader::topic)?;
            let mut owned = Assignment::new();
            if version >= 1 {
                let _user_data = subscription.bytes()?;
                // Some clients declare version 1 but omit the field that it adds.
                if !subscription.0.is_empty() {
                    owned = subscription.partitions(|_| Ok(()))?;
                }
            }
            Ok(Subscription { member_id: id, topics, owned })
        })?;
        Ok(Generation { code, generation, assignor, member_id, members })
    }
}

/// Partitions of a member, sorted.
pub type Assignment = Vec<(PartitionId, ())>;

/// Requests the partitions of a member. The group leader also sends the assignments of all members.
pub struct SyncGroup<'a> {
    pub member: &'a Member,
    pub assignments: &'a [(String, Assignment)],
}

impl Request for SyncGroup<'_> {
    const NAME: &'static str = "SyncGroup";
    const KEY: i16 = 14;
    const VERSIONS: RangeInclusive<i16> = 1..=1;
    type Answer = (Code, Assignment);

    fn write(&self, _: i16, out: &mut Writer) {
        self.member.write(out).array(self.assignments, |out, (id, partitions)| {
            let mut assignment = Writer::default();
            assignment.i16(0).partitions(partitions, |_, ()| {}).i32(NULL);
            out.text(id).bytes(&assignment.0);
        });
    }

    fn read(_: i16, answer: &mut Reader) -> Result<Self::Answer> {
        let code: Code = answer.skip(4)?.code()?;
        let bytes: Bytes = answer.bytes()?;
        if bytes.is_empty() {
            return Ok((code, Vec::new()));
        }
        let mut assignment = Reader(bytes).skip(2)?.partitions(|_| Ok(()))?;
        assignment.sort_unstable();
        Ok((code, assignment))
    }
}

/// Tells the coordinator that a member is still alive.
pub struct Heartbeat<'a>(pub &'a Member);

impl Request for Heartbeat<'_> {
    const NAME: &'static str = "Heartbeat";
    const KEY: i16 = 12;
    const VERSIONS: RangeInclusive<i16> = 1..=1;
    type Answer = Code;

    fn write(&self, _: i16, out: &mut Writer) {
        self.0.write(out);
    }

    fn read(_: i16, answer: &mut Reader) -> Result<Code> {
        answer.skip(4)?.code()
    }
}

/// Leaves the group, so that the member's partitions are reassigned immediately.
pub struct LeaveGroup<'a>(pub &'a Member);

impl Request for LeaveGroup<'_> {
    const NAME: &'static str = "LeaveGroup";
    const KEY: i16 = 13;
    const VERSIONS: RangeInclusive<i16> = 1..=1;
    type Answer = ();

    fn write(&self, _: i16, out: &mut Writer) {
        out.text(&self.0.group).text(&self.0.id);
    }

    fn read(_: i16, _: &mut Reader) -> Result<()> {
        Ok(())
    }
}

/// Commits the offsets at which a group resumes, each with a metadata string.
pub struct OffsetCommit<'a> {
    pub member: &'a Member,
    pub offsets: &'a [(PartitionId, (Position, String))],
}

impl Request for OffsetCommit<'_> {
    const NAME: &'static str = "OffsetCommit";
    const KEY: i16 = 8;
    const VERSIONS: RangeInclusive<i16> = 3..=6;
    type Answer = Vec<(PartitionId, Code)>;

    fn write(&self, version: i16, out: &mut Writer) {
        self.member.write(out);
        if version < 5 {
            let retention_of_broker = -1;
            out.i64(retention_of_broker);
        }
        out.partitions(self.offsets, |out, (position, text)| {
            out.i64(position.offset);
            if version >= 6 {
                out.i32(position.epoch);
            }
            out.text(text);
        });
    }

    fn read(_: i16, answer: &mut Reader) -> Result<Self::Answer> {
        answer.skip(4)?.partitions(Reader::code)
    }
}

/// Requests the offsets that [`OffsetCommit`] has stored. The offset of a partition without any is negative.
pub struct OffsetFetch<'a> {
    pub group: &'a str,
    pub partitions: &'a Assignment,
}

impl Request for OffsetFetch<'_> {
    const NAME: &'static str = "OffsetFetch";
    const KEY: i16 = 9;
    const VERSIONS: RangeInclusive<i16> = 3..=5;
    type Answer = Vec<(PartitionId, (Code, Position, String))>;

    fn write(&self, _: i16, out: &mut Writer) {
        out.text(self.group).partitions(self.partitions, |_, ()| {});
    }

    fn read(version: i16, answer: &mut Reader) -> Result<Self::Answer> {
        let offsets = answer.skip(4)?.partitions(|partition| {
            let offset = partition.i64()?;
            let epoch = if version >= 5 { partition.i32()? } else { NO_EPOCH };
            let text = partition.text()?;
            Ok((partition.code()?, Position { offset, epoch }, text))
        })?;
        answer.code()?.check(Self::NAME)?;
        Ok(offsets)
    }
}
