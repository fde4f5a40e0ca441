//! The transactional workload that ../workload_test.go describes. No failed call is repeated.

use std::collections::BTreeMap;

use tikv_client::{
    CheckLevel, KvPair, Result, Timestamp, Transaction, TransactionClient, TransactionOptions,
};

const KEY_COUNT: usize = 64;
const ROUNDS: usize = 4;

type Pairs = Vec<(String, String)>;

fn pairs(found: impl IntoIterator<Item = KvPair>) -> Pairs {
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("only text was written");
    found.into_iter().map(|KvPair(key, value)| (text(key.into()), text(value))).collect()
}

fn sorted(found: impl IntoIterator<Item = KvPair>) -> Pairs {
    let mut result = pairs(found);
    result.sort();
    result
}

/// Waits for the previous split and asks for the next, which then races with the caller.
fn request_split() {
    tokio::task::block_in_place(|| std::io::stdin().read_line(&mut String::new()))
        .expect("standard input is readable");
    println!("split");
}

pub struct Workload {
    client: TransactionClient,
    options: TransactionOptions,
    prefix: String,
}

impl Workload {
    /// `mode` is `optimistic` or `pessimistic`, optionally followed by `-async` or `-1pc`.
    pub fn new(client: TransactionClient, mode: &str, prefix: &str) -> Self {
        let (kind, commit) = mode.split_once('-').unwrap_or((mode, "2pc"));
        let options = match kind {
            "optimistic" => TransactionOptions::new_optimistic(),
            "pessimistic" => TransactionOptions::new_pessimistic(),
            _ => panic!("unknown mode {mode}"),
        };
        let options = match commit {
            "2pc" => options,
            "async" => options.use_async_commit(),
            "1pc" => options.try_one_pc(),
            _ => panic!("unknown mode {mode}"),
        };
        // By default, dropping an open transaction panics, which would hide the error behind it.
        Self { client, options: options.drop_check(CheckLevel::None), prefix: prefix.to_owned() }
    }

    pub async fn run(&self) -> Result<()> {
        self.small_transaction().await?;
        for round in 1..=ROUNDS {
            self.round(round).await?;
        }
        Ok(())
    }

    fn keys(&self) -> Vec<String> {
        (0..KEY_COUNT).map(|n| format!("{}{n:03}", self.prefix)).collect()
    }

    /// What the keys hold after `round`; round 0 is the empty start.
    fn contents(&self, round: usize) -> Pairs {
        let present = |n: usize| round > 0 && (n + round) % 7 != 0;
        let pair = |(n, key): (usize, String)| {
            let unit = format!("{key}@{round};");
            (key, unit.repeat(if n % 4 == 0 { 1 } else { 1000 / unit.len() }))
        };
        self.keys().into_iter().enumerate().filter(|(n, _)| present(*n)).map(pair).collect()
    }

    async fn begin(&self) -> Result<Transaction> {
        self.client.begin_with_options(self.options.clone()).await
    }

    /// One that fits a single request, since only such a transaction can commit in one phase.
    async fn small_transaction(&self) -> Result<()> {
        let key = format!("{}~small", self.prefix);
        let mut txn = self.begin().await?;
        txn.insert(key.clone(), "first").await?;
        txn.commit().await?;

        let mut txn = self.begin().await?;
        let error = match txn.insert(key.clone(), "second").await {
            Ok(()) => txn.commit().await.expect_err("the key exists"),
            Err(error) => error,
        };
        assert!(format!("{error:?}").contains("already_exist: Some"), "{error:?}");
        assert_eq!(self.begin().await?.get(key).await?, Some(b"first".to_vec()));
        Ok(())
    }

    async fn round(&self, round: usize) -> Result<()> {
        let before = self.client.current_timestamp().await?;
        let rival_options = TransactionOptions::new_optimistic().drop_check(CheckLevel::None);
        let rival = self.client.begin_with_options(rival_options).await?;

        request_split();
        let mut abandoned = self.begin().await?;
        abandoned.lock_keys(self.keys()).await?;
        abandoned.rollback().await?;

        let mut txn = self.begin().await?;
        let found = if self.options.is_pessimistic() {
            sorted(txn.batch_get_for_update(self.keys()).await?)
        } else {
            sorted(txn.batch_get(self.keys()).await?)
        };
        assert_eq!(found, self.contents(round - 1), "read in round {round}");
        let mut values = BTreeMap::from_iter(self.contents(round));
        for key in self.keys() {
            match values.remove(&key) {
                Some(value) => txn.put(key, value).await?,
                None => txn.delete(key).await?,
            }
        }
        request_split();
        txn.commit().await?;

        request_split();
        self.lose_conflict(rival).await?;
        self.check(self.client.current_timestamp().await?, round).await?;
        self.check(before, round - 1).await
    }

    /// `rival` began before the latest commit, so it must not overwrite that.
    async fn lose_conflict(&self, mut rival: Transaction) -> Result<()> {
        for key in self.keys() {
            rival.put(key, "too late").await?;
        }
        let error = rival.commit().await.expect_err("a write conflict");
        assert!(format!("{error:?}").contains("conflict: Some"), "{error:?}");
        rival.rollback().await
    }

    /// Checks that every kind of read at `timestamp` sees the outcome of `round`.
    async fn check(&self, timestamp: Timestamp, round: usize) -> Result<()> {
        // A snapshot caches what it has read, so each read gets a new one.
        let snapshot =
            || self.client.snapshot(timestamp.clone(), TransactionOptions::new_optimistic());
        let range = || self.prefix.clone()..format!("{}~", self.prefix);
        let mut want = self.contents(round);
        assert_eq!(sorted(snapshot().batch_get(self.keys()).await?), want, "batch get, {round}");
        assert_eq!(pairs(snapshot().scan(range(), 1000).await?), want, "scan, {round}");
        for (key, value) in want.iter().step_by(9) {
            assert_eq!(snapshot().get(key.clone()).await?, Some(value.clone().into_bytes()));
        }
        want.reverse();
        assert_eq!(pairs(snapshot().scan_reverse(range(), 1000).await?), want, "reverse, {round}");
        Ok(())
    }
}
