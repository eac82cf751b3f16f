//! The benchmark's caller in Rust. `caller.ts` describes its arguments and its output.

use winnow_client::{Filter, Segment, SegmentRecord, Winnow};

/// The runtime has one thread, so its time is that of the process.
fn cpu_nanoseconds() -> u64 {
    // The kernel updates the figure when the thread sleeps.
    std::thread::sleep(std::time::Duration::from_micros(1));
    let figures = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    figures.split(' ').next().unwrap().parse().unwrap()
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let [address, file, form, filter, records, calls] = &Vec::from_iter(std::env::args().skip(1))[..] else { panic!() };
    let text = std::fs::read_to_string(file).unwrap();
    let payloads = Vec::from_iter(text.lines().take(records.parse().unwrap()));
    let (winnow, filter) = (Winnow::new(address).unwrap(), Filter::cel(filter));
    let (mut started, mut checksum) = (0, 0);
    for _ in 0..2 {
        (started, checksum) = (cpu_nanoseconds(), 0);
        for _ in 0..calls.parse().unwrap() {
            let segment = match form.as_str() {
                "store" => Segment::in_store("data", "records.ndjson"),
                _ => Segment::records((0..).zip(&payloads).map(|(offset, line)| SegmentRecord::new(offset, line))),
            };
            let mut pages = winnow.scan("bench", "records", 0, [segment]).filter("f", &filter).count(1000).pages();
            while let Some(page) = pages.next().await {
                for record in page.unwrap().records {
                    let payload = record.payload.unwrap();
                    checksum += record.offset + payload.len() as u64 + u64::from(payload[payload.len() / 2]);
                }
            }
        }
    }
    println!("{} {checksum}", cpu_nanoseconds() - started);
}
