/* Recognises a node's port for Kafka clients, which users mistake for one of its ports for HTTP. */
#ifndef SERVER_CTL_CLIENT_KAFKA_PORT_H
#define SERVER_CTL_CLIENT_KAFKA_PORT_H

/* Whether the host and port of [url] respond to ApiVersions, over TLS if it has https. */
bool kafka_port_responds(const char *url, int timeout_ms);

#endif
