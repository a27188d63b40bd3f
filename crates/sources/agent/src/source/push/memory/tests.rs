use super::*;
use base::unit::ByteSize;
use wire::decompress::Encoding;

const MIB: u64 = 1 << 20;

fn memory(setting_bytes: u64, available_bytes: u64) -> PushMemory {
    let config =
        AgentLimitsConfig { max_inflight_bytes: ByteSize(setting_bytes), ..AgentLimitsConfig::default() };
    let memory = PushMemory::default();
    memory.set_limits(PushLimits::new(&config, available_bytes).unwrap());
    memory
}

fn status<T>(result: PushResult<T>) -> u16 {
    result.map_or_else(|error| error.status.as_u16(), |_| 200)
}

#[test]
fn the_default_follows_the_container() {
    let small = memory(0, 128 * MIB);
    let mut one = small.reservation();
    let mut other = small.reservation();
    assert_eq!(
        [one.hold(65 * MIB), one.hold(60 * MIB), other.hold(5 * MIB), other.hold(4 * MIB)].map(status),
        [413, 200, 503, 200]
    );
    drop((one, other));
    assert_eq!(small.0.lock().used_bytes, 0);
    assert!(small.metrics().contains("{reason=\"busy\"} 1\n"));
}

#[test]
fn a_large_host_takes_one_huge_push_at_a_time_beside_small_ones() {
    let large = memory(0, 8192 * MIB);
    let mut pushes = [(); 3].map(|()| large.reservation());
    let statuses: Vec<_> =
        pushes.iter_mut().zip([1000, 1000, 60]).map(|(push, size)| status(push.hold(size * MIB))).collect();
    assert_eq!(statuses, [200, 503, 200]);
}

#[test]
fn decompression_stays_within_the_budget() {
    let memory = memory(8 * MIB, 0);
    let format = BodyFormat { compression: Some(Encoding::Zstd), message: MessageFormat::LokiJson };
    let unpack = |bytes: u64| {
        let body = zstd::bulk::compress(&vec![b' '; bytes as usize], 1).unwrap();
        memory
            .reservation()
            .unpack(&format, body.into())
            .map(|message| assert_eq!(message.len() as u64, bytes))
    };
    assert_eq!([unpack(3 * MIB), unpack(5 * MIB)].map(status), [200, 413]);
    let mut other = memory.reservation();
    other.hold(5 * MIB).unwrap();
    assert_eq!([unpack(3 * MIB), unpack(MIB + 1000), unpack(1000)].map(status), [503, 200, 200]);
}

#[tokio::test]
async fn bodies_count_as_they_arrive() {
    let memory = memory(8 * MIB, 0);
    let read = async |mib: usize| {
        let parts = (0..mib).map(|_| Ok::<_, std::io::Error>(vec![0; 1 << 20]));
        let read = memory.reservation().read(Body::from_stream(futures_util::stream::iter(parts))).await;
        status(read.map(|body| assert_eq!(body.len(), mib << 20)))
    };
    assert_eq!([read(8).await, read(9).await, read(40).await], [200, 413, 413]);
    let mut other = memory.reservation();
    other.hold(3 * MIB).unwrap();
    assert_eq!([read(2).await, read(4).await], [200, 503]);
}
