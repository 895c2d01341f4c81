#include "server/system/aws_environment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "rpc/base/ensure.h"

static const char *variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);
    bool is_set = value != NULL && value[0] != '\0';
    return is_set ? value : otherwise;
}

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static const char *configured_endpoint(void)
{
    if (strcasecmp(variable("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", ""), "true") == 0) {
        return NULL;
    }
    return variable("AWS_ENDPOINT_URL_S3", variable("AWS_ENDPOINT_URL", NULL));
}

struct aws_environment aws_environment_read(void)
{
    return (struct aws_environment){
        .key_id = variable("AWS_ACCESS_KEY_ID", NULL),
        .secret = variable("AWS_SECRET_ACCESS_KEY", NULL),
        .session_token = variable("AWS_SESSION_TOKEN", NULL),
        .region = variable("AWS_REGION", variable("AWS_DEFAULT_REGION", "us-east-1")),
        .endpoint = configured_endpoint(),
        .ca_file = variable("AWS_CA_BUNDLE", ""),
    };
}

const char *aws_environment_check(const struct aws_environment *aws)
{
    if (aws->key_id == NULL || aws->secret == NULL) {
        return "set the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
    }
    if (aws->endpoint == NULL) {
        return NULL;
    }
    if (!starts_with(aws->endpoint, "https://") && !starts_with(aws->endpoint, "http://")) {
        return "AWS_ENDPOINT_URL_S3 and AWS_ENDPOINT_URL must begin with https:// or http://";
    }
    return NULL;
}

char *aws_environment_url(const struct aws_environment *aws, const char *path)
{
    char *url;
    int len;
    if (aws->endpoint == NULL) {
        const char *domain = starts_with(aws->region, "cn-") ? "amazonaws.com.cn" : "amazonaws.com";
        len = asprintf(&url, "https://s3.%s.%s/%s", aws->region, domain, path);
    } else {
        const char *separator = aws->endpoint[strlen(aws->endpoint) - 1] == '/' ? "" : "/";
        len = asprintf(&url, "%s%s%s", aws->endpoint, separator, path);
    }
    ensure(len > 0);
    return url;
}
