//! A member of a group by rust-rdkafka (librdkafka).

use std::collections::HashMap;
use std::io::BufRead;
use std::process::exit;
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use rdkafka::ClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer, ConsumerContext, Rebalance};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::message::Message;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use serde_json::{Map, Value, json};

const POLL: Duration = Duration::from_millis(100);
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

fn emit(event: &str, fields: Value) {
    let mut line = Map::from_iter([("event".to_string(), json!(event))]);
    line.extend(fields.as_object().cloned().unwrap_or_default());
    println!("{}", Value::Object(line));
}

fn failure(error: &KafkaError) -> Value {
    // librdkafka's own codes are below zero, Kafka's above.
    let code = error.rdkafka_error_code().map(|code| code as i32);
    json!({"code": code, "text": error.to_string()})
}

/// Lost connections are for information only: librdkafka connects again.
fn report(error: &KafkaError) {
    match error.rdkafka_error_code() {
        Some(RDKafkaErrorCode::BrokerTransportFailure | RDKafkaErrorCode::AllBrokersDown) => {
            eprintln!("{error}")
        }
        _ => emit("error", failure(error)),
    }
}

fn names(partitions: &TopicPartitionList) -> Vec<String> {
    let mut names: Vec<String> = partitions
        .elements()
        .iter()
        .map(|one| format!("{}:{}", one.topic(), one.partition()))
        .collect();
    names.sort();
    names
}

/// Reports what the library's callbacks tell.
struct Listener;

impl ClientContext for Listener {
    fn error(&self, error: KafkaError, reason: &str) {
        eprintln!("{reason}");
        report(&error);
    }
}

impl ConsumerContext for Listener {
    fn pre_rebalance(&self, consumer: &BaseConsumer<Self>, rebalance: &Rebalance) {
        if let Rebalance::Revoke(partitions) = rebalance {
            let event = if consumer.assignment_lost() { "lost" } else { "revoked" };
            emit(event, json!({"partitions": names(partitions)}));
        }
    }

    fn post_rebalance(&self, _: &BaseConsumer<Self>, rebalance: &Rebalance) {
        match rebalance {
            Rebalance::Assign(partitions) => {
                emit("assigned", json!({"partitions": names(partitions)}))
            }
            Rebalance::Error(error) => emit("error", failure(error)),
            Rebalance::Revoke(_) => {}
        }
    }
}

fn commands() -> Receiver<String> {
    let (sender, lines) = channel();
    thread::spawn(move || {
        for line in std::io::stdin().lock().lines().map_while(Result::ok) {
            sender.send(line).ok();
        }
        exit(0)
    });
    lines
}

fn place(word: &str) -> (&str, i32) {
    let (topic, partition) = word.rsplit_once(':').expect("topic:partition");
    (topic, partition.parse().expect("a partition"))
}

struct Member {
    consumer: BaseConsumer<Listener>,
    polls: u64,
    records: u64,
}

impl Member {
    fn commit(&self, words: &[&str], result: &mut Map<String, Value>) -> KafkaResult<()> {
        let mut offsets = TopicPartitionList::new();
        let mut requested = Map::new();
        for word in words {
            let (at, offset) = word.split_once('=').expect("topic:partition=offset");
            let offset: i64 = offset.parse().expect("an offset");
            requested.insert(at.to_string(), json!(offset));
            let (topic, partition) = place(at);
            offsets.add_partition_offset(topic, partition, Offset::Offset(offset))?;
        }
        result.insert("offsets".to_string(), Value::Object(requested));
        self.consumer.commit(&offsets, CommitMode::Sync)
    }

    fn fetch(&self, words: &[&str], result: &mut Map<String, Value>) -> KafkaResult<()> {
        let mut wanted = TopicPartitionList::new();
        for word in words {
            let (topic, partition) = place(word);
            wanted.add_partition(topic, partition);
        }
        let mut found = Map::new();
        for one in self.consumer.committed_offsets(wanted, CALL_TIMEOUT)?.elements() {
            one.error()?;
            let offset = one.offset().to_raw().unwrap_or(-1).max(-1);
            found.insert(format!("{}:{}", one.topic(), one.partition()), json!(offset));
        }
        result.insert("offsets".to_string(), Value::Object(found));
        Ok(())
    }

    fn status(&self, result: &mut Map<String, Value>) -> KafkaResult<()> {
        result.insert("polls".to_string(), json!(self.polls));
        result.insert("records".to_string(), json!(self.records));
        result.insert("owned".to_string(), json!(names(&self.consumer.assignment()?)));
        Ok(())
    }

    fn execute(&self, line: &str) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let id: u64 = words[1].parse().expect("an id");
        let mut result = Map::from_iter([("id".to_string(), json!(id))]);
        let (event, outcome) = match words[0] {
            "commit" => ("committed", self.commit(&words[2..], &mut result)),
            "fetch" => ("fetched", self.fetch(&words[2..], &mut result)),
            _ => ("status", self.status(&mut result)),
        };
        if let Err(error) = outcome {
            result.insert("error".to_string(), failure(&error));
        }
        emit(event, Value::Object(result));
    }

    fn poll(&mut self) {
        match self.consumer.poll(POLL) {
            Some(Ok(record)) => {
                self.records += 1;
                let partition = format!("{}:{}", record.topic(), record.partition());
                let value = String::from_utf8_lossy(record.payload().unwrap_or_default());
                emit("read", json!({"partition": partition, "offset": record.offset(), "value": value}));
            }
            Some(Err(error)) => report(&error),
            None => {}
        }
        self.polls += 1;
    }
}

fn configuration(args: &HashMap<String, String>) -> ClientConfig {
    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", &args["bootstrap"])
        .set("group.id", &args["group"])
        .set("client.id", &args["client"])
        .set("enable.auto.commit", "false")
        .set("auto.offset.reset", "earliest");
    if args.get("protocol").is_some_and(|protocol| protocol == "consumer") {
        config.set("group.protocol", "consumer");
    } else {
        config.set("session.timeout.ms", &args["session_ms"]);
        config.set("heartbeat.interval.ms", &args["heartbeat_ms"]);
    }
    if let Some(instance) = args.get("instance") {
        config.set("group.instance.id", instance);
    }
    if let Some(age) = args.get("metadata_ms") {
        config.set("topic.metadata.refresh.interval.ms", age);
    }
    for (name, value) in args {
        if let Some(property) = name.strip_prefix("set.") {
            config.set(property, value);
        }
    }
    config
}

fn main() {
    let args: HashMap<String, String> = std::env::args()
        .skip(1)
        .filter_map(|word| word.split_once('=').map(|(n, v)| (n.to_string(), v.to_string())))
        .collect();
    let consumer = configuration(&args).create_with_context(Listener).expect("a consumer");
    let mut member = Member { consumer, polls: 0, records: 0 };
    let topics: Vec<&str> = match args.get("pattern") {
        Some(pattern) => vec![pattern], // a topic that begins with ^ is a pattern to librdkafka
        None => args["topics"].split(',').collect(),
    };
    member.consumer.subscribe(&topics).expect("a subscription");
    let (_, librdkafka) = rdkafka::util::get_rdkafka_version();
    let library = format!("rust-rdkafka {}, librdkafka {librdkafka}", env!("RDKAFKA_RELEASE"));
    emit("ready", json!({"library": library}));
    let lines = commands();
    loop {
        member.poll();
        for line in lines.try_iter() {
            if line == "leave" {
                drop(member); // closes the consumer
                emit("left", json!({}));
                exit(0);
            }
            member.execute(&line);
        }
    }
}
