use winnow_client::{Filter, ReplyForm, Result, Segment, SegmentRecord, Source, Winnow, WinnowBuilder};

use crate::variable;

/// Returns the key and the certificate of one of the servers. Each certificate is its own issuer.
fn pem(server: &str) -> Vec<u8> {
    std::fs::read(variable(&format!("TLS_{server}_PEM"))).unwrap()
}

fn at(host: &str, server: &str) -> WinnowBuilder {
    let port = variable(&format!("TLS_{server}_PORT"));
    Winnow::builder(format!("https://{host}:{port}")).on_retry(|error| panic!("a retry can't mend this: {error}"))
}

#[tokio::test]
async fn https_works_with_a_private_issuer_and_a_client_certificate() {
    let mutual = at("localhost", "MUTUAL").ca_pem(pem("MUTUAL")).identity_pem(pem("GOOD"), pem("GOOD"));
    for builder in [at("localhost", "GOOD").ca_pem(pem("GOOD")), mutual] {
        assert!(!builder.build().unwrap().sources().await.unwrap().is_empty());
    }
}

#[tokio::test]
async fn a_failure_that_lasts_is_not_retried_and_says_what_to_do() {
    for (builder, advice) in [
        (at("localhost", "GOOD"), "isn't trusted"),
        (at("localhost", "GOOD").ca_pem(pem("MUTUAL")), "isn't trusted"),
        (at("127.0.0.1", "GOOD").ca_pem(pem("GOOD")), "another host"),
        (at("localhost", "EXPIRED").ca_pem(pem("EXPIRED")), "has expired"),
        (at("localhost", "ISSUER").ca_pem(pem("ISSUER")), "CA:FALSE"),
        (at("localhost", "MUTUAL").ca_pem(pem("MUTUAL")), "identity_pem"),
        (Winnow::builder(variable("WINNOW_ADDRESS").replace("http:", "https:")), "write http://"),
    ] {
        let error = builder.build().unwrap().sources().await.unwrap_err();
        assert!(!error.is_retryable() && error.to_string().contains(advice), "{advice}: {error}");
    }
}

fn file(name: &str) -> Vec<u8> {
    std::fs::read(variable(name)).unwrap()
}

/// Returns a client of a service that has TLS itself.
fn of_port(address: String) -> WinnowBuilder {
    Winnow::builder(address).on_retry(|error| panic!("a retry can't mend this: {error}"))
}

fn of_mutual_port() -> WinnowBuilder {
    of_port(variable("PORT_MUTUAL")).ca_pem(file("PORT_CA"))
}

/// The service refuses before it has read so large a request.
async fn scan_with(winnow: &Winnow) -> Result<u64> {
    let segment = Segment::records((0..4).map(|offset| SegmentRecord::new(offset, vec![0; 500_000])));
    let scan = winnow.scan("mqtt", "readings", 0, [segment]).filter("all", &Filter::cel("true"));
    let mut pages = scan.reply(ReplyForm::Count).pages();
    while pages.next().await.transpose()?.is_some() {}
    Ok(pages.ends()["all"].totals.matched)
}

#[tokio::test]
async fn a_scan_works_with_the_tls_of_the_service() {
    for builder in [
        of_port(variable("PORT_ONE_WAY")).ca_pem(file("PORT_CA")),
        of_mutual_port().identity_pem(file("PORT_CLIENT"), file("PORT_CLIENT")),
        of_mutual_port().identity_pem(file("PORT_BARE_CLIENT"), file("PORT_CLIENT")),
    ] {
        assert_eq!(scan_with(&builder.build().unwrap()).await.unwrap(), 4);
    }
}

#[test]
fn a_key_of_another_certificate_is_refused_at_once() {
    let error = of_mutual_port().identity_pem(file("PORT_CLIENT"), file("PORT_STRANGER")).build().unwrap_err();
    assert!(error.to_string().contains("isn't that of the first certificate"), "{error}");
}

#[tokio::test]
async fn a_mistake_with_the_tls_of_the_service_is_named_and_nothing_retries() {
    for (builder, cause) in [
        (of_port(variable("PORT_MUTUAL")), "ca_pem"),
        (of_mutual_port(), "requires a client certificate"),
        (of_mutual_port().identity_pem(file("PORT_STRANGER"), file("PORT_STRANGER")), "refuses the client certificate"),
        (of_port(variable("PORT_ONE_WAY").replace("https:", "http:")), "Write https://"),
    ] {
        let winnow = builder.build().unwrap();
        let mut consumer = winnow.topic(Source::store("data"), "shop", "orders").group("g").consumer().build().unwrap();
        for error in [scan_with(&winnow).await.unwrap_err(), consumer.next().await.unwrap_err()] {
            assert!(!error.is_retryable() && error.to_string().contains(cause), "{cause}: {error}");
        }
    }
}
