//! A member's hold on a partition. If the partition leaves and comes back, it has a new claim.

use std::sync::Mutex;

use super::link::locked;

/// A claim only moves down this list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Standing {
    Held,
    /// Another member is to get the partition, once the records in hand are finished and stored.
    Wanted,
    /// The member is leaving. What is finished is still stored, but nothing more can finish.
    Leaving,
    Lost,
}

#[derive(Debug)]
pub(super) struct Claim {
    pub member: u128,
    pub partition: u32,
    /// True if the first answer to a heartbeat has granted it. Only then does a reader's start apply.
    pub is_initial: bool,
    standing: Mutex<Standing>,
}

impl Claim {
    pub fn new(member: u128, partition: u32, is_initial: bool) -> Self {
        Self { member, partition, is_initial, standing: Mutex::new(Standing::Held) }
    }

    pub fn standing(&self) -> Standing {
        *locked(&self.standing)
    }

    pub fn weaken_to(&self, weaker: Standing) {
        let mut standing = locked(&self.standing);
        *standing = weaker.max(*standing);
    }
}
