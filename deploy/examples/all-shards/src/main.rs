//! Counts on every shard that it is given, in a thread for each. See docs/guides/all-shards.md.
//!
//!     cargo build --release
//!     rosterctl work --group crew --topic bots --all-shards -- target/release/counter

use std::collections::HashMap;
use std::error::Error;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;
use std::{io, panic, thread};

use serde_json::Value;

/// Works until the sender of `stop` is dropped. `println!` locks the output for a whole line.
fn work(start: &Value, control: &str, stop: &Receiver<()>) -> Result<(), Box<dyn Error>> {
    let shard = start["shard"].as_str().ok_or("the event has no shard")?;
    let mut offset = start["offset"].as_u64().ok_or("the event has no offset")?;
    println!("{control} alive"); // From now on, a minute of silence is a stall.
    loop {
        println!("{shard} is at {offset}");
        offset += 1;
        println!("{control} offset {offset}");
        if stop.recv_timeout(Duration::from_secs(1)) != Err(RecvTimeoutError::Timeout) {
            return Ok(());
        }
    }
}

/// Even a panic must end in `stopped`, or the shard could never move.
fn run(start: &Value, control: &str, stop: &Receiver<()>) {
    let result = panic::catch_unwind(panic::AssertUnwindSafe(|| work(start, control, stop)));
    if let Err(error) = result.unwrap_or_else(|_| Err("the work has panicked".into())) {
        println!("{control} failed {}", error.to_string().replace('\n', " "));
    }
    println!("{control} stopped");
}

fn main() -> Result<(), Box<dyn Error>> {
    let mut stops = HashMap::new();
    for line in io::stdin().lines() {
        let event: Value = serde_json::from_str(&line?)?;
        let shard = event["shard"].to_string();
        match event["event"].as_str() {
            Some("start") => {
                let control = event["control"].as_str().ok_or("no control")?.to_owned();
                let (sender, stop) = mpsc::channel();
                stops.insert(shard, sender);
                thread::spawn(move || run(&event, &control, &stop));
            }
            Some("stop") => drop(stops.remove(&shard)),
            _ => {}
        }
    }
    Ok(())
}
