//! Storage engine for the rows of one signal on one node. [`Store`] is its public interface.
//!
//! # A walk through the engine
//!
//! **Append** (`Engine::append`). Checks the limits of the tenant, reserves memory, writes the batch to the
//! write-ahead log and inserts its rows into the head of the tenant (`Head::insert`). Then the batch is
//! acknowledged.
//!
//! **Flush** (`Engine::flush`). Freezes the head and encodes its rows as blocks (`HeadEncoder::step`). The
//! blocks are put into the bucket (`Engine::put_block`) and committed to the catalogue together with a
//! checkpoint of the WAL (`Catalogue::commit_flush`). Then the head is dropped and the WAL truncated
//! (`Engine::truncate_log`). The loops in `background::run` start flushes by size, age and free memory.
//!
//! **Replay** (`Engine::replay`). At startup, inserts the records after the last checkpoint into the heads.
//!
//! **Select** (`select::select`). Makes a `ReadPlan`, finds the parts of heads and blocks that may have
//! matching rows (`plan::head_tasks`, `plan::plan_block`), reads them in parallel (`ScanTask::run`) and
//! merges the rows of each stream (`RunMerger::take_complete`).
//!
//! **Compaction** (`Engine::compact`). Chooses small blocks (`plan::plan_merge`), merges their rows
//! (`Merger::step`) and replaces the blocks in the catalogue (`Engine::replace`).
//!
//! **Key indexes** (`Engine::maintain_key_indexes`, `key_index::find_blocks`). List the ids, words and labels
//! of many blocks, so that a query opens only the blocks that have what it searches for. The writer of a
//! block collects its keys (`Engine::keep_keys`) and stores them together with other blocks' keys
//! (`Engine::store_keys`).
//!
//! **Retention** (`Engine::retain`, `Engine::drop_expired_streams`). Removes blocks that are too old from the
//! catalogue, and deletes their objects later (`Engine::delete_removed`). Rewrites blocks in which only some
//! streams are too old.
//!
//! **Downsampling** (`Engine::downsample`). Rewrites old blocks of metrics with fewer samples.
//!
//! **Label aggregation** (`Engine::aggregate_labels`). Replaces old series of metrics by their sums.
//!
//! In a cluster, the compactors divide this maintenance (`Division`), and each works through its days in rounds (`Engine::round`).
//!
//! # Crash safety
//!
//! Acknowledged rows are in the WAL until the catalogue lists the blocks that contain them. Each step can be
//! repeated, and rows that are stored twice are merged by queries. So a crash at any point loses and
//! duplicates nothing.
//!
//! The engine is the same for all signals, and leaves the bodies of rows to `model` and `page`.

mod active_streams;
mod admission;
mod aggregation_state;
mod append;
mod background;
pub mod block;
mod block_cache;
mod block_disk;
pub mod catalogue;
mod compact;
mod copy_blocks;
mod damage;
mod decimals;
mod deletion;
pub mod disk_id;
mod disk_space;
mod division;
mod downsampling;
mod earlier_bucket;
mod engine;
mod flush;
mod flush_pace;
mod follow;
mod forecast;
mod head;
mod import_blocks;
pub mod inspect;
mod key_index;
mod label_aggregation;
mod label_set;
mod labels;
mod late_days;
pub mod late_rows;
mod late_samples;
mod loaded_indexes;
mod log_copies;
mod log_files;
mod lost_block_list;
mod lost_blocks;
mod metrics;
mod on_drop;
mod outage;
mod pace_limit;
mod passing_errors;
mod recent;
mod record_ranges;
mod replay;
mod resources;
mod result_cache;
mod retention;
mod retention_rules;
pub mod sample_log;
mod select;
mod size_limits;
mod store;
mod summed_rows;
mod sync_points;
mod takeover;
mod tenant;
mod validate;
mod warnings;
mod writer_name;

pub use aggregation::MetricType;
pub use aggregation_state::{PolicyLabels, ReadMetricTypes};
pub use background::rewriting_interval;
pub use compact::{CompactionMode, CompactionStats, MaintenanceShare};
pub use copy_blocks::{
    BlockBackup, BlockRestore, Conflict, CopyStats, ErasableRows, LeftOutRows, LiveBlocks, RestoreOutcome,
    SamplingMarks, StoredForm, TracedRow, block_names_text, catalogued_names, folder_bucket, read_block_list,
    write_block_list,
};
pub use disk_space::{Disk, DiskKind};
pub use division::{Division, Rank};
pub use engine::Phase;
pub use import_blocks::import_blocks;
pub use log_files::LogFiles;
pub use resources::SharedResources;
pub use retention::RetentionStats;
pub use retention::preview::{ExpiredRows, RetentionPreview, expired_rows, preview_retention};
pub use retention::total::{sizes_of_signals, stored_bytes};
pub use retention_rules::SelectorParser;
pub use select::RowSource;
pub use size_limits::{ReadSizeLimits, SizeLimits};
pub use store::{DiskUsage, Store};
pub use warnings::MAINTENANCE_WARNINGS;
