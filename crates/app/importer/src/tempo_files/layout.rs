//! Finds the columns of each OTLP field. All differences between the versions are decided here.
//!
//! A row of a block is a trace, with nested lists of resources (`rs`), scopes (`rs.ss`) and spans
//! (`rs.ss.Spans`). The `Layout` describes each of these messages as a list of protobuf field numbers, each
//! with the columns that supply its value.

mod field_numbers;

use crate::tempo_files::footer::Leaf;
use crate::tempo_files::meta::{BlockMeta, Version};
use crate::tempo_files::rows::{ColumnId, List};
use base::{Error, Result};
use field_numbers::{event, link, resource, scope, span, status};

const RESOURCE: &str = "rs.Resource";
const SCOPE: &str = "rs.ss.Scope";
const SPAN: &str = "rs.ss.Spans";
const EVENT: &str = "rs.ss.Spans.Events";
const LINK: &str = "rs.ss.Spans.Links";

/// An OTLP message that has attributes.
struct AttributeOwner {
    /// Path of its columns.
    group: &'static str,
    /// The message's scope name in the block's list of dedicated columns.
    scope: &'static str,
    /// Number of lists that enclose the message.
    depth: i16,
    attributes_field: u32,
    dropped_count_field: u32,
}

const OF_RESOURCE: AttributeOwner = AttributeOwner {
    group: RESOURCE,
    scope: "resource",
    depth: 1,
    attributes_field: resource::ATTRIBUTES,
    dropped_count_field: resource::DROPPED_ATTRIBUTES_COUNT,
};
const OF_SCOPE: AttributeOwner = AttributeOwner {
    group: SCOPE,
    scope: "scope",
    depth: 2,
    attributes_field: scope::ATTRIBUTES,
    dropped_count_field: scope::DROPPED_ATTRIBUTES_COUNT,
};
const OF_SPAN: AttributeOwner = AttributeOwner {
    group: SPAN,
    scope: "span",
    depth: 3,
    attributes_field: span::ATTRIBUTES,
    dropped_count_field: span::DROPPED_ATTRIBUTES_COUNT,
};
const OF_EVENT: AttributeOwner = AttributeOwner {
    group: EVENT,
    scope: "event",
    depth: 4,
    attributes_field: event::ATTRIBUTES,
    dropped_count_field: event::DROPPED_ATTRIBUTES_COUNT,
};
const OF_LINK: AttributeOwner = AttributeOwner {
    group: LINK,
    scope: "link",
    depth: 4,
    attributes_field: link::ATTRIBUTES,
    dropped_count_field: link::DROPPED_ATTRIBUTES_COUNT,
};

/// The names of dedicated columns end with a number of two digits.
const DEDICATED_COLUMNS_MAX: usize = 99;

/// Group, column and key of the attributes that have fixed columns before vParquet5.
const FIXED_COLUMNS: [(&str, &str, &str); 11] = [
    (RESOURCE, "Cluster", "cluster"),
    (RESOURCE, "Namespace", "namespace"),
    (RESOURCE, "Pod", "pod"),
    (RESOURCE, "Container", "container"),
    (RESOURCE, "K8sClusterName", "k8s.cluster.name"),
    (RESOURCE, "K8sNamespaceName", "k8s.namespace.name"),
    (RESOURCE, "K8sPodName", "k8s.pod.name"),
    (RESOURCE, "K8sContainerName", "k8s.container.name"),
    (SPAN, "HttpMethod", "http.method"),
    (SPAN, "HttpUrl", "http.url"),
    (SPAN, "HttpStatusCode", "http.status_code"),
];

/// A column that holds the values of one attribute.
struct NamedColumn {
    name: String,
    key: String,
    /// Whether every intact block of this version and description has the column.
    is_required: bool,
}

/// The columns of a field of an OTLP message.
pub enum Field {
    /// A text, bytes or an integer.
    Scalar(ColumnId),
    /// A time in Unix nanoseconds.
    Time(ColumnId),
    /// A time in nanoseconds since the start of the span.
    Offset(ColumnId),
    Message(Message),
    Messages(List, Message),
    /// The links in vParquet3, stored as a protobuf message with one link in each field.
    EncodedLinks(ColumnId),
    Attributes(Attributes),
    /// The attribute `service.name`, which is absent if it is empty.
    ServiceName(ColumnId),
    /// An attribute with a fixed or dedicated column. `depth` is the number of lists around its owner.
    Attribute {
        key: String,
        column: ColumnId,
        depth: i16,
    },
}

/// Fields with their numbers in OTLP.
pub type Message = Vec<(u32, Field)>;

/// The list of key-value pairs that holds all attributes without a column of their own.
pub struct Attributes {
    /// The first column has the keys.
    pub list: List,
    /// Number of lists around the keys.
    pub depth: i16,
    pub is_array: Option<ColumnId>,
    /// One column for each type of value.
    pub typed: Vec<ColumnId>,
    /// Columns with an `AnyValue` in JSON or protobuf.
    pub encoded: Vec<ColumnId>,
}

pub struct Layout {
    /// Position in the schema of each column that is read.
    pub leaves: Vec<usize>,
    pub trace_id: ColumnId,
    pub resources: List,
    pub resource: Message,
    pub scopes: List,
    pub scope: Message,
    /// The first column has the start times.
    pub spans: List,
    /// All fields but the trace id and the start time.
    pub span: Message,
}

impl Layout {
    pub fn new(meta: &BlockMeta, schema: &[Leaf]) -> Result<Self> {
        let names = schema.iter().map(Leaf::name).collect();
        let mut builder = Builder { meta, version: meta.version()?, names, leaves: Vec::new() };
        let trace_id = builder.column("", "TraceID")?;
        // The list of resources includes the columns of its scopes and spans, so all three lists end at the
        // last column.
        let resources = builder.leaves.len();
        let resource = builder.resource()?;
        let scopes = builder.leaves.len();
        let scope = builder.scope()?;
        let spans = builder.column(SPAN, "StartTimeUnixNano")?;
        let span = builder.span()?;
        let end = builder.leaves.len();
        Ok(Self {
            leaves: builder.leaves,
            trace_id,
            resources: resources..end,
            resource,
            scopes: scopes..end,
            scope,
            spans: spans..end,
            span,
        })
    }
}

/// Builds the layout. Columns are numbered in the order of the calls, so the columns of a list are consecutive.
struct Builder<'a> {
    meta: &'a BlockMeta,
    version: Version,
    names: Vec<String>,
    leaves: Vec<usize>,
}

impl Builder<'_> {
    fn column(&mut self, group: &str, name: &str) -> Result<ColumnId> {
        let path = if group.is_empty() { name.to_owned() } else { format!("{group}.{name}") };
        let leaf = self.names.iter().position(|name| *name == path);
        self.leaves.push(leaf.ok_or_else(|| Error::corrupt(format!("the column {path} is missing")))?);
        Ok(self.leaves.len() - 1)
    }

    fn columns(&mut self, group: &str, names: &[&str]) -> Result<Vec<ColumnId>> {
        names.iter().map(|name| self.column(group, name)).collect()
    }

    fn scalars(&mut self, group: &str, fields: &[(u32, &str)]) -> Result<Message> {
        fields.iter().map(|(number, name)| Ok((*number, Field::Scalar(self.column(group, name)?)))).collect()
    }

    fn resource(&mut self) -> Result<Message> {
        let mut fields =
            vec![(resource::ATTRIBUTES, Field::ServiceName(self.column(RESOURCE, "ServiceName")?))];
        fields.extend(self.attributes(&OF_RESOURCE)?);
        Ok(fields)
    }

    fn scope(&mut self) -> Result<Message> {
        let mut fields = self.scalars(SCOPE, &[(scope::NAME, "Name"), (scope::VERSION, "Version")])?;
        if self.version != Version::V3 {
            fields.extend(self.attributes(&OF_SCOPE)?);
        }
        Ok(fields)
    }

    fn span(&mut self) -> Result<Message> {
        let mut fields = self.scalars(
            SPAN,
            &[
                (span::SPAN_ID, "SpanID"),
                (span::TRACE_STATE, "TraceState"),
                (span::PARENT_SPAN_ID, "ParentSpanID"),
                (span::NAME, "Name"),
                (span::KIND, "Kind"),
            ],
        )?;
        fields.push((span::END_TIME, Field::Offset(self.column(SPAN, "DurationNano")?)));
        fields.extend(self.attributes(&OF_SPAN)?);
        fields.extend([(span::EVENTS, self.events()?), (span::LINKS, self.links()?)]);
        let dropped_counts = [
            (span::DROPPED_EVENTS_COUNT, "DroppedEventsCount"),
            (span::DROPPED_LINKS_COUNT, "DroppedLinksCount"),
        ];
        fields.extend(self.scalars(SPAN, &dropped_counts)?);
        let status =
            self.scalars(SPAN, &[(status::MESSAGE, "StatusMessage"), (status::CODE, "StatusCode")])?;
        fields.push((span::STATUS, Field::Message(status)));
        Ok(fields)
    }

    fn events(&mut self) -> Result<Field> {
        let first = self.leaves.len();
        let time = match self.version {
            Version::V3 => Field::Time(self.column(EVENT, "TimeUnixNano")?),
            Version::V4 | Version::V5 => Field::Offset(self.column(EVENT, "TimeSinceStartNano")?),
        };
        let mut fields = vec![(event::TIME, time), (event::NAME, Field::Scalar(self.column(EVENT, "Name")?))];
        fields.extend(self.attributes(&OF_EVENT)?);
        Ok(Field::Messages(first..self.leaves.len(), fields))
    }

    fn links(&mut self) -> Result<Field> {
        if self.version == Version::V3 {
            return self.column(SPAN, "Links").map(Field::EncodedLinks);
        }
        let first = self.leaves.len();
        let mut fields = self.scalars(
            LINK,
            &[(link::TRACE_ID, "TraceID"), (link::SPAN_ID, "SpanID"), (link::TRACE_STATE, "TraceState")],
        )?;
        fields.extend(self.attributes(&OF_LINK)?);
        Ok(Field::Messages(first..self.leaves.len(), fields))
    }

    /// Returns the fields for the attributes of `owner`, and for the number of its dropped attributes.
    fn attributes(&mut self, owner: &AttributeOwner) -> Result<Message> {
        let &AttributeOwner { group, depth, attributes_field, dropped_count_field, .. } = owner;
        let mut fields = vec![(attributes_field, Field::Attributes(self.general_attributes(group, depth)?))];
        for NamedColumn { name, key, is_required } in self.named_columns(owner) {
            match self.column(group, &name) {
                Ok(column) => fields.push((attributes_field, Field::Attribute { key, column, depth })),
                // A damaged name must not make a column look absent, or its attribute would be lost.
                Err(error) if is_required => return Err(error),
                // Without its column, the attribute is in the general list.
                Err(_) => {}
            }
        }
        if (self.version, group) != (Version::V3, RESOURCE) {
            fields.extend(self.scalars(group, &[(dropped_count_field, "DroppedAttributesCount")])?);
        }
        Ok(fields)
    }

    /// Lists the dedicated and the fixed columns that the attributes of `owner` may have.
    fn named_columns(&self, owner: &AttributeOwner) -> Vec<NamedColumn> {
        let mut columns = Vec::new();
        for (kind, prefix) in [("string", "String"), ("int", "Int")] {
            // Tempo has at least this many dedicated columns of the kind.
            let required_count = match (self.version, owner.group, kind) {
                (Version::V3 | Version::V4, RESOURCE | SPAN, "string") => 10,
                (Version::V5, RESOURCE | SPAN | EVENT, _) => 5,
                _ => 0,
            };
            for (number, key) in (1..=DEDICATED_COLUMNS_MAX).zip(self.meta.dedicated(owner.scope, kind)) {
                columns.push(NamedColumn {
                    name: format!("DedicatedAttributes.{prefix}{number:02}"),
                    key: key.to_owned(),
                    is_required: number <= required_count,
                });
            }
        }
        for (group, name, key) in FIXED_COLUMNS {
            if group == owner.group {
                let is_required = self.version != Version::V5;
                columns.push(NamedColumn { name: name.to_owned(), key: key.to_owned(), is_required });
            }
        }
        columns
    }

    fn general_attributes(&mut self, owner: &str, depth: i16) -> Result<Attributes> {
        const TYPED: &[&str] = &["Value", "ValueInt", "ValueDouble", "ValueBool"];
        let group = &format!("{owner}.Attrs");
        let key = self.column(group, "Key")?;
        let (is_array, typed, encoded): (_, &[&str], &[&str]) = match self.version {
            Version::V3 if owner == EVENT => (None, &[], &["Value"]),
            Version::V3 => (None, TYPED, &["ValueArray", "ValueKVList"]),
            Version::V4 | Version::V5 => (Some(self.column(group, "IsArray")?), TYPED, &["ValueUnsupported"]),
        };
        let typed = self.columns(group, typed)?;
        let encoded = self.columns(group, encoded)?;
        Ok(Attributes { list: key..self.leaves.len(), depth: depth + 1, is_array, typed, encoded })
    }
}
