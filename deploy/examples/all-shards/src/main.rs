//! Counts on every shard that it is given, in a thread for each. See docs/guides/all-shards.md.
//!
//!     cargo build --release
//!     rosterctl work --group crew --topic bots --all-shards -- target/release/counter

use std::collections::HashMap;
use std::error::Error;
use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{env, panic, process, thread};

use serde_json::Value;

/// Sends the lines of one start.
struct Control {
    prefix: String,
    socket: Arc<Mutex<UnixStream>>,
}

impl Control {
    /// The lock keeps the lines of several threads apart.
    fn say(&self, text: &str) -> io::Result<()> {
        let line = format!("{} {}\n", self.prefix, text.replace('\n', " "));
        let mut socket = self.socket.lock().unwrap_or_else(PoisonError::into_inner);
        socket.write_all(line.as_bytes())
    }
}

/// Works until the sender of `stop` is dropped.
fn work(start: &Value, control: &Control, stop: &Receiver<()>) -> Result<(), Box<dyn Error>> {
    let shard = start["shard"].as_str().ok_or("the event has no shard")?;
    let mut offset = start["offset"].as_u64().ok_or("the event has no offset")?;
    control.say("alive")?; // From now on, a minute of silence is a stall.
    loop {
        println!("{shard} is at {offset}");
        offset += 1;
        control.say(&format!("offset {offset}"))?;
        if stop.recv_timeout(Duration::from_secs(1)) != Err(RecvTimeoutError::Timeout) {
            return Ok(());
        }
    }
}

/// Even a panic must end in `stopped`, or the shard could never move.
fn run(start: &Value, control: &Control, stop: &Receiver<()>) -> io::Result<()> {
    let result = panic::catch_unwind(panic::AssertUnwindSafe(|| work(start, control, stop)));
    if let Err(error) = result.unwrap_or_else(|_| Err("the work has panicked".into())) {
        control.say(&format!("failed {error}"))?;
    }
    control.say("stopped")
}

fn main() -> Result<(), Box<dyn Error>> {
    let path = env::var_os("ROSTER_SOCKET").ok_or("ROSTER_SOCKET is not set")?;
    let events = UnixStream::connect(path)?;
    let socket = Arc::new(Mutex::new(events.try_clone()?));
    let mut stops = HashMap::new();
    for line in BufReader::new(events).lines() {
        let event: Value = serde_json::from_str(&line?)?;
        let shard = event["shard"].to_string();
        match event["event"].as_str() {
            Some("start") => {
                let prefix = event["control"].as_str().ok_or("no control")?.to_owned();
                let socket = Arc::clone(&socket);
                let (sender, stop) = mpsc::channel();
                stops.insert(shard, sender);
                thread::spawn(move || {
                    if let Err(error) = run(&event, &Control { prefix, socket }, &stop) {
                        eprintln!("cannot write to the socket: {error}");
                        process::exit(1);
                    }
                });
            }
            Some("stop") => drop(stops.remove(&shard)),
            _ => {}
        }
    }
    Ok(())
}
