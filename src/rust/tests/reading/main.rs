//! Tests the consumer and the reader through their public methods, against a stand-in for the service.

mod cancellation;
mod consumer;
mod joined;
mod reader;
mod stand_in;
