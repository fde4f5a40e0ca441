//! client-rust, unmodified, against a cluster; ../clients_test.go runs it.
//!
//!     interop raw|raw-prefix|raw-calls|txn-calls PD_ADDRESS v1|v2
//!     interop transactions PD_ADDRESS v1|v2 MODE PREFIX
//!
//! The environment may have TIKV_TLS=CA,CERT,KEY and TIKV_KEYSPACE=NAME.

mod calls;
mod raw;
mod transactions;

use std::time::Duration;

use tikv_client::{Config, RawClient, Result, TransactionClient};

#[tokio::main]
async fn main() -> Result<()> {
    let args: Vec<String> = std::env::args().collect();
    let (test, pd, v2) = (args[1].as_str(), vec![&args[2]], args[3] == "v2");
    // A slow machine is no failure. The client's retries are left as they are.
    let mut config = Config::default().with_timeout(Duration::from_secs(60));
    if v2 {
        config = match std::env::var("TIKV_KEYSPACE") {
            Ok(name) => config.with_keyspace(&name),
            Err(_) => config.with_default_keyspace(),
        };
    }
    if let Ok(files) = std::env::var("TIKV_TLS") {
        let files: Vec<&str> = files.split(',').collect();
        config = config.with_security(files[0], files[1], files[2]);
    }
    match test {
        "raw" => {
            let client = RawClient::new_with_config(pd, config).await?;
            if v2 {
                raw::scan_without_end(&client).await?;
            }
            raw::run(&client).await
        }
        "raw-prefix" => raw::run_in_prefix(&RawClient::new_with_config(pd, config).await?).await,
        "raw-calls" => {
            let client = RawClient::new_with_config(pd, config).await?;
            calls::answer(|words| calls::raw(&client, words)).await
        }
        "txn-calls" => {
            let client = TransactionClient::new_with_config(pd, config).await?;
            calls::answer(|words| calls::transactional(&client, words)).await
        }
        "transactions" => {
            let client = TransactionClient::new_with_config(pd, config).await?;
            transactions::Workload::new(client, &args[4], &args[5]).run().await
        }
        _ => panic!("unknown test {test}"),
    }
}
