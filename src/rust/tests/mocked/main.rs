//! Tests that need no service. Most talk to a scripted server on loopback.

mod changes;
mod connection;
mod filters;
mod mock;
mod scan;
mod search;
