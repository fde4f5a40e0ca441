//! The dialogue that ../refusals_test.go describes.

use std::future::Future;

use tikv_client::{CheckLevel, RawClient, Result, TransactionClient, TransactionOptions};

pub async fn answer<F>(call: impl Fn(Vec<String>) -> F) -> Result<()>
where
    F: Future<Output = Result<usize>>,
{
    for line in std::io::stdin().lines() {
        match call(line?.split(' ').map(str::to_owned).collect()).await {
            Ok(count) => println!("ok {count}"),
            Err(error) => println!("error {:?}", error.to_string()),
        }
    }
    Ok(())
}

pub async fn raw(client: &RawClient, words: Vec<String>) -> Result<usize> {
    let key = words[1].clone();
    Ok(match words[0].as_str() {
        "get" => client.get(key).await?.is_some().into(),
        "batch-get" => client.batch_get([key]).await?.len(),
        "scan" => client.scan(key..words[2].clone(), 100).await?.len(),
        "put" => client.put(key, "rust").await.map(|()| 1)?,
        verb => panic!("unknown verb {verb}"),
    })
}

pub async fn transactional(client: &TransactionClient, words: Vec<String>) -> Result<usize> {
    let options = TransactionOptions::new_optimistic().drop_check(CheckLevel::None);
    let mut txn = client.begin_with_options(options).await?;
    let key = words[1].clone();
    let count = match words[0].as_str() {
        "get" => txn.get(key).await?.is_some().into(),
        "batch-get" => txn.batch_get([key]).await?.count(),
        "scan" => txn.scan(key..words[2].clone(), 100).await?.count(),
        "put" => txn.put(key, "rust").await.map(|()| 1)?,
        verb => panic!("unknown verb {verb}"),
    };
    txn.commit().await?;
    Ok(count)
}
