"""The library's exceptions."""

from http import HTTPStatus

MAX_WRAPPING_DEPTH = 32  # A chain of causes can be a cycle.


class RosterError(Exception):
    """The base class of the library's exceptions."""


class RequestError(RosterError):
    """The cluster has rejected a request, or could not be reached."""

    status: int
    """The HTTP status."""
    message: str
    """What is wrong, for people to read."""
    error_name: str | None
    """Kafka's name for the error, such as `"FENCED_INSTANCE_ID"`, if the cluster has sent one."""

    def __init__(self, status: int, message: str, error_name: str | None = None) -> None:
        super().__init__(status, message, error_name)
        self.status = status
        self.message = message
        self.error_name = error_name

    def __str__(self) -> str:
        if self.error_name:
            return f"{self.status}: {self.message} ({self.error_name})"
        return f"{self.status}: {self.message}"


class UnavailableError(RequestError):
    """No leader has responded. The outcome of the request is unknown."""


class AuthenticationError(RequestError):
    """The credentials are missing, wrong or unreadable."""


class AuthorizationError(RequestError):
    """The credentials do not permit the request."""


class NameTakenError(RequestError):
    """Another worker has joined with this worker's name."""


class SyncConflictError(RequestError):
    """A sync has given up, since others kept changing the topic's shards."""


class ShardLostError(RosterError):
    """The shard or the lease was lost before an offset was confirmed. It may still be stored.

    Let it end the work function. Once `is_mine` is false, it is not reported as failing work, even
    if another exception wraps it with `raise ... from`. Raise it yourself then to give up a record
    of `roster.kinesis`.
    """


class OffsetRejectedError(RosterError):
    """The cluster has rejected a saved offset, for example one below the stored offset."""


class NotOwnerError(RosterError):
    """A hold has failed, or a routed call has not reached the owner. Neither has had an effect."""


ERRORS_BY_NAME: dict[str | None, type[RequestError]] = {
    "FENCED_INSTANCE_ID": NameTakenError,
    "INVALID_UPDATE_VERSION": SyncConflictError,
}
ERRORS_BY_STATUS: dict[int, type[RequestError]] = {
    HTTPStatus.UNAUTHORIZED: AuthenticationError,
    HTTPStatus.FORBIDDEN: AuthorizationError,
    HTTPStatus.SERVICE_UNAVAILABLE: UnavailableError,
}


def request_error(status: int, message: str, error_name: object) -> RequestError:
    """Chooses the class by the error's name, or else by the status."""
    # A proxy's JSON may have anything in the field "error".
    name = error_name if isinstance(error_name, str) else None
    error_class = ERRORS_BY_NAME.get(name) or ERRORS_BY_STATUS.get(status, RequestError)
    return error_class(status, message, name)


def is_shard_lost(error: BaseException | None, depth: int = 0) -> bool:
    """Whether the error is a ShardLostError, or wraps nothing but such errors."""
    if error is None or depth > MAX_WRAPPING_DEPTH:
        return False
    if isinstance(error, ShardLostError):
        return True
    if isinstance(error, BaseExceptionGroup):
        # Another task's real failure must not be hidden.
        return all(is_shard_lost(each, depth + 1) for each in error.exceptions)
    # __context__ is no wrapping: a cleanup that fails in a `finally` has it too.
    return is_shard_lost(error.__cause__, depth + 1)
