//! The parts of EC2's XML responses that discovery uses. Missing elements get empty values.

use serde::Deserialize;

/// A list of XML elements called `item`.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct List<T> {
    pub item: Vec<T>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct DescribeInstances {
    pub reservation_set: List<Reservation>,
    pub next_token: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Reservation {
    pub owner_id: String,
    pub instances_set: List<Instance>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Instance {
    pub instance_id: String,
    pub image_id: String,
    pub instance_state: State,
    pub private_dns_name: String,
    pub dns_name: String,
    pub instance_type: String,
    pub placement: Placement,
    pub platform: String,
    pub subnet_id: String,
    pub vpc_id: String,
    pub private_ip_address: String,
    pub ip_address: String,
    pub architecture: String,
    pub instance_lifecycle: String,
    pub tag_set: List<Tag>,
    pub network_interface_set: List<NetworkInterface>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct State {
    pub name: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Placement {
    pub availability_zone: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Tag {
    pub key: String,
    pub value: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct NetworkInterface {
    pub subnet_id: String,
    pub attachment: Attachment,
    pub ipv6_addresses_set: List<Ipv6Address>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Attachment {
    pub device_index: usize,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Ipv6Address {
    pub ipv6_address: String,
    pub is_primary_ipv6: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct DescribeAvailabilityZones {
    pub availability_zone_info: List<Zone>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Zone {
    pub zone_name: String,
    pub zone_id: String,
}
