//! The two ways to read a group: a consumer and a reader.
//!
//! Both are built on a `rotation` of `partition`s. Every request runs in a task of its own, and the caller's future
//! only waits for those tasks and applies their results in one synchronous step. So dropping a future loses nothing.
//! What may be stored is in `progress`, which records share with their reader.

mod ack_tracker;
mod claim;
mod commit;
mod consumer;
mod cursor;
mod fence;
mod group_page;
mod link;
mod log_cut;
mod member;
mod membership;
mod options;
mod partition;
mod poll_clock;
mod progress;
mod reader;
mod rotation;
mod stuck;
mod task;

pub use commit::Commit;
pub use consumer::{Consumer, Delivery};
pub use cursor::Start;
pub use fence::{Policy, PolicyChange};
pub use options::{ConsumerBuilder, ReaderBuilder};
pub use reader::{Page, PendingRecord, Reader};
pub use stuck::StuckPartition;
