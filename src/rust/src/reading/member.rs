//! Keeps a consumer or a reader in its group, from one stay to the next.

use tokio::time::{Instant, sleep_until};

use super::membership::{MemberOptions, Membership};
use super::partition::IDLE_PAUSE;
use super::poll_clock::PollClock;
use super::rotation::Rotation;
use crate::error::Result;

#[derive(Debug)]
pub(super) struct Member {
    pub clock: PollClock,
    pub membership: Option<Membership>,
    /// `None` if the partitions were assigned by hand. It then never joins.
    options: Option<MemberOptions>,
    /// Set when a stay has failed, so that a loop that goes on after errors can't spin.
    rests_until: Option<Instant>,
}

impl Member {
    pub fn new(options: Option<MemberOptions>) -> Self {
        Self { clock: PollClock::default(), membership: None, options, rests_until: None }
    }

    pub fn has_time_for_record(&self) -> bool {
        self.membership.as_ref().is_none_or(Membership::has_time_for_record)
    }

    /// Joins if it is out of its group, and opens the partitions that it is given. Cancel safe.
    pub async fn follow(&mut self, rotation: &mut Rotation) -> Result<()> {
        let Some(options) = &self.options else {
            return Ok(());
        };
        if let Some(membership) = self.membership.as_mut().filter(|membership| membership.is_ending()) {
            let outcome = membership.leave().await;
            self.membership = None;
            outcome.inspect_err(|_| self.rests_until = Some(Instant::now() + IDLE_PAUSE))?;
        }
        if let Some(instant) = self.rests_until {
            sleep_until(instant).await;
            self.rests_until = None;
        }
        let Rotation { link, ledger, .. } = &*rotation;
        let join = || Membership::join(link.clone(), options.clone(), ledger.clone(), self.clock.clone());
        self.membership.get_or_insert_with(join).steer(rotation).await
    }

    /// Stores what is finished, and leaves the group.
    pub async fn close(&mut self, rotation: &Rotation) -> Result<()> {
        match self.membership.take() {
            Some(mut membership) => membership.leave().await,
            None => rotation.ledger.store().await,
        }
    }
}
