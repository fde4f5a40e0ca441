//! Moves 10 from alice to bob in one transaction, and prints their balances.

use std::time::Duration;

use tikv_client::{Error, Result, Transaction, TransactionClient};

const MAX_ATTEMPTS: u64 = 20;

/// Adds `amount` to an account, and returns the new balance. A new account holds 100.
async fn add(txn: &mut Transaction, account: &str, amount: i64) -> Result<i64> {
    let value = txn.get(account.to_owned()).await?.unwrap_or(b"100".to_vec());
    let Ok(balance) = String::from_utf8_lossy(&value).parse::<i64>() else {
        return Err(Error::StringError(format!("{account} does not hold a number")));
    };
    txn.put(account.to_owned(), (balance + amount).to_string()).await?;
    Ok(balance + amount)
}

async fn transfer(txn: &mut Transaction) -> Result<(i64, i64)> {
    let alice = add(txn, "alice", -10).await?;
    let bob = add(txn, "bob", 10).await?;
    txn.commit().await?;
    Ok((alice, bob))
}

/// Whether another transaction has written one of the keys, or still holds its lock.
fn is_conflict(error: &Error) -> bool {
    match error {
        Error::KeyError(error) => error.conflict.is_some(),
        Error::ResolveLockError(_) => true,
        Error::MultipleKeyErrors(all) | Error::ExtractedErrors(all) => all.iter().all(is_conflict),
        _ => false,
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let Some(pd) = std::env::args().nth(1) else {
        eprintln!("usage: transfer PD_ADDRESS");
        std::process::exit(2);
    };
    let client = TransactionClient::new(vec![pd]).await?;
    let mut attempt = 1;
    loop {
        let mut txn = client.begin_optimistic().await?;
        let error = match transfer(&mut txn).await {
            Ok((alice, bob)) => {
                println!("alice={alice} bob={bob}");
                return Ok(());
            }
            // The commit may have succeeded, so neither roll back nor repeat it.
            Err(error @ Error::UndeterminedError(_)) => return Err(error),
            Err(error) => error,
        };
        txn.rollback().await?;
        if !is_conflict(&error) || attempt == MAX_ATTEMPTS {
            return Err(error);
        }
        eprintln!("conflict, retrying");
        tokio::time::sleep(Duration::from_millis(10 * attempt)).await;
        attempt += 1;
    }
}
