# What is done with each API. The fuzzers build it anew.
add_library(rewrite STATIC
    rewrite/amend_alter.c
    rewrite/amend_cluster.c
    rewrite/amend_configs.c
    rewrite/amend_coordinator.c
    rewrite/amend_decline.c
    rewrite/amend_metadata.c
    rewrite/amend_parts.c
    rewrite/amend_topics.c
    rewrite/amend_versions.c
    rewrite/amendment.c
    rewrite/directory.c
    rewrite/metadata_wire.c
    rewrite/routes.c
    rewrite/wire.c)
target_link_libraries(rewrite PUBLIC local)

# The gateway in front of Kafka. Simulated nodes have none.
add_library(gateway STATIC
    gateway.c

    # The data path
    endpoint/carrier.c
    endpoint/endpoints.c
    endpoint/guest.c
    endpoint/mailbox.c
    endpoint/pair.c
    endpoint/pipes.c
    endpoint/replies.c
    endpoint/requests.c
    endpoint/side.c
    endpoint/site.c
    endpoint/talk.c

    # The node's listener
    front/companion.c
    front/consultation.c
    front/front.c
    front/mandate.c
    front/reception.c
    front/relayed_login.c

    # Offsets that move in and out
    offsets/import.c
    offsets/learn.c
    offsets/ledger.c
    offsets/mirror.c
    offsets/mover.c
    offsets/portion.c
    offsets/remote.c
    offsets/runner.c
    offsets/sweep.c
    offsets/txn.c
    offsets/visit.c
    offsets/ward.c

    # What the leader learns of Kafka
    looker/bulletin.c
    looker/canvass.c
    looker/common.c
    looker/doubts.c
    looker/eagerness.c
    looker/findings.c
    looker/hidden.c
    looker/log_ends.c
    looker/looker.c
    looker/lookout.c
    looker/offset_query.c
    looker/reach.c
    looker/seating.c

    # Connections to brokers
    upstream/ask.c
    upstream/line.c
    upstream/link.c
    upstream/link_flow.c
    upstream/lookup.c
    upstream/proof.c
    upstream/station.c
    upstream/trouble.c
    upstream/upstream.c
)
target_link_libraries(gateway PUBLIC rewrite gateway_texts login tls shell)

# What reads the frames that the gateway relays or gets. The fuzzers build it anew.
add_library(gateway_texts STATIC endpoint/head.c endpoint/tail.c front/witness.c
    upstream/complaint.c upstream/envelope.c upstream/scram_client.c)
target_link_libraries(gateway_texts PUBLIC login_texts shell)
