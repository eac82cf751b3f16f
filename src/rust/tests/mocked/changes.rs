use serde_json::json;
use winnow_client::{Error, Filter, ResetTo, Source, TestRecord, Winnow};

use crate::mock::{Mock, listen, ok, topic_at};

#[tokio::test]
async fn a_retried_change_keeps_its_operation_id_and_the_next_has_another() {
    let applied = || ok(json!({ "result": { "policy_generation": 1 }, "catalog_position": 9 }));
    let mock = Mock::replying([String::new(), applied(), applied()]).await;
    let group = mock.topic().group("a/b?");
    assert_eq!(group.release().await.unwrap().catalog_position, 9);
    group.release().await.unwrap();
    let requests = mock.requests();
    let [first, retried, next] = [0, 1, 2].map(|index| requests[index].body["operation_id"].as_str().unwrap());
    assert!(first == retried && first != next);
    assert!(requests[0].head.starts_with("DELETE /v1/groups/shop/orders/a%2Fb%3F/filter?release=true "));
}

#[tokio::test(start_paused = true)]
async fn a_change_without_an_answer_says_that_it_may_have_been_made() {
    let (_listener, address) = listen().await;
    assert!(matches!(topic_at(&address).group("g").delete().await, Err(Error::OutcomeUnknown(_))));
}

#[tokio::test]
async fn a_name_that_a_url_would_drop_is_refused() {
    let mock = Mock::replying([]).await;
    for name in ["", ".", ".."] {
        assert!(matches!(mock.topic().group(name).release().await, Err(Error::InvalidInput(_))));
        assert!(matches!(mock.topic().group(name).status().await, Err(Error::InvalidInput(_))));
        assert!(matches!(mock.client().view(name).delete().await, Err(Error::InvalidInput(_))));
    }
}

#[tokio::test]
async fn every_call_can_be_spawned() {
    let winnow: Winnow = Mock::replying([]).await.client();
    let task = tokio::spawn(async move {
        std::future::pending::<()>().await;
        let (filter, record) = (Filter::cel("true"), TestRecord::tombstone());
        let topic = winnow.topic(Source::store("data"), "shop", "orders");
        let (group, view) = (topic.group("g"), winnow.view("v"));
        winnow.topics(&winnow.sources().await?[0]).await?;
        topic.search(&winnow_client::cel!("a == $a", a = 1)?).matches().next().await;
        topic.search(&filter).count().await?;
        topic.test(&filter, &record).await?;
        topic.fields().await?;
        group.create(&winnow_client::cel!("a == $a", a = "b")?).await?;
        group.reset(0, ResetTo::Latest).await?;
        group.skip(0, 0).await?;
        group.status().await?;
        topic.group_by_id(1).await?.revise(1, &filter).await?;
        group.pause(group.revisions().await?[0].revision).await?;
        let mut reader = group.reader([]).join().build()?;
        reader.next_page().await?.ack().await?;
        reader.next_page_or_end().await?;
        reader.close().await?;
        view.change(&filter).await?;
        view.test(&record).await
    });
    task.abort();
    assert!(task.await.unwrap_err().is_cancelled());
}

#[tokio::test]
async fn revisions_are_listed_across_pages_and_a_page_that_repeats_is_an_error() {
    let revision = |number: u32| {
        json!({
            "filter_id": 7, "revision": number, "digest": "", "enabled": true, "created_at_micros": 1,
            "dialect": "cel", "filter_text": "true", "beside": {},
        })
    };
    let own = || ok(json!({ "revision": revision(1) }));
    let page = |oldest, newest| ok(json!({ "revisions": Vec::from_iter((oldest..=newest).rev().map(revision)) }));
    let mock = Mock::replying([own(), page(3, 202), page(1, 2), own(), page(3, 202), page(3, 202)]).await;
    let group = mock.topic().group("g");
    assert_eq!(group.revisions().await.unwrap().len(), 202);
    assert!(mock.requests()[2].head.starts_with("GET /v1/filters/7/revisions?page_size=200&before_id=3 "));
    assert!(matches!(group.revisions().await, Err(Error::Reply(_))));
}

#[tokio::test]
async fn a_revisions_filter_is_sent_with_its_cel_version() {
    let revision = json!({
        "filter_id": 7, "revision": 1, "digest": "", "enabled": true, "created_at_micros": 1,
        "dialect": "cel", "filter_text": "has(a)", "beside": {}, "cel_version": 1,
    });
    let replies = [ok(json!({ "revision": revision })), ok(json!({ "revisions": [revision] })), ok(json!({}))];
    let mock = Mock::replying(replies).await;
    let group = mock.topic().group("g");
    let filter = group.revisions().await.unwrap()[0].filter();
    // Only the request matters here.
    let _ = group.revise(1, &filter).await;
    assert_eq!(mock.requests()[2].body["cel_version"], 1);
}
