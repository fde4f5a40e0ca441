//! The raw API.

use tikv_client::{KvPair, RawClient, Result};

fn key(n: usize) -> String {
    format!("rust/{n:06}")
}

async fn points(client: &RawClient) -> Result<()> {
    assert_eq!(client.get("rust/absent".to_owned()).await?, None);
    client.put("rust/a".to_owned(), "1".to_owned()).await?;
    assert_eq!(client.get("rust/a".to_owned()).await?, Some(b"1".to_vec()));
    client.put("rust/empty".to_owned(), "".to_owned()).await?;
    assert_eq!(client.get("rust/empty".to_owned()).await?, Some(vec![]));
    client.delete("rust/a".to_owned()).await?;
    assert_eq!(client.get("rust/a".to_owned()).await?, None);
    Ok(())
}

async fn batches_and_scans(client: &RawClient) -> Result<()> {
    let pairs: Vec<KvPair> = (0..500).map(|n| KvPair::new(key(n), format!("value {n}"))).collect();
    client.batch_put(pairs.clone()).await?;
    let got = client.batch_get((0..500).map(key).collect::<Vec<_>>()).await?;
    assert_eq!(got.len(), 500);
    let scanned = client.scan(key(100)..key(200), 1000).await?;
    assert_eq!(scanned, pairs[100..200]);
    let keys = client.scan_keys(key(0)..key(500), 7).await?;
    assert_eq!(keys.len(), 7);
    let several = client.batch_scan(vec![key(0)..key(10), key(20)..key(30)], 5).await?;
    assert_eq!(several.len(), 10);
    client.batch_delete((0..100).map(key).collect::<Vec<_>>()).await?;
    assert_eq!(client.scan(key(0)..key(500), 1000).await?.len(), 400);
    client.delete_range(key(0)..key(500)).await?;
    assert!(client.scan(key(0)..key(500), 1000).await?.is_empty());
    Ok(())
}

async fn compare_and_swap(client: &RawClient) -> Result<()> {
    let atomic = client.with_atomic_for_cas();
    let name = "rust/cas".to_owned();
    atomic.delete(name.clone()).await?;
    assert_eq!(atomic.compare_and_swap(name.clone(), None, "1".to_owned()).await?, (None, true));
    let wrong = atomic.compare_and_swap(name.clone(), Some(b"2".to_vec()), "3".to_owned()).await?;
    assert_eq!(wrong, (Some(b"1".to_vec()), false));
    Ok(())
}

/// Under API V2, where a scan without an end key stops at the end of the keyspace.
pub async fn scan_without_end(client: &RawClient) -> Result<()> {
    let pairs = ["x1", "x2"].map(|key| KvPair::new(key.to_owned(), key));
    client.batch_put(pairs.clone()).await?;
    assert_eq!(client.scan("x".to_owned().., 100).await?, pairs);
    Ok(())
}

async fn delete_range_without_end(client: &RawClient) -> Result<()> {
    let keys = [&b"y1"[..], b"y2", b"z1", b"\xff\xff"].map(<[u8]>::to_vec);
    client.batch_put(keys.clone().map(|key| (key, "rust"))).await?;
    client.delete_range(keys[1].clone()..).await?;
    assert_eq!(client.batch_get(keys.clone()).await?, [KvPair::new(keys[0].clone(), "rust")]);
    Ok(())
}

/// The cases that touch only keys below `rust/`.
pub async fn run_in_prefix(client: &RawClient) -> Result<()> {
    points(client).await?;
    batches_and_scans(client).await?;
    compare_and_swap(client).await
}

pub async fn run(client: &RawClient) -> Result<()> {
    run_in_prefix(client).await?;
    delete_range_without_end(client).await
}
