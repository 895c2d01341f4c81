"""The tree of the library's errors."""

import pytest

import roster
from roster._transport import Response


def test_all_errors_share_one_root():
    names = [name for name in roster.__all__ if name.endswith("Error")]
    assert {name: getattr(roster, name).__base__ for name in names} == {
        "RosterError": Exception,
        "RequestError": roster.RosterError,
        "UnavailableError": roster.RequestError,
        "AuthenticationError": roster.RequestError,
        "AuthorizationError": roster.RequestError,
        "NameTakenError": roster.RequestError,
        "SyncConflictError": roster.RequestError,
        "ShardLostError": roster.RosterError,
        "OffsetRejectedError": roster.RosterError,
        "NotOwnerError": roster.RosterError,
    }


@pytest.mark.parametrize(
    "status, name, expected",
    [
        (400, "INVALID_REQUEST", roster.RequestError),
        (401, None, roster.AuthenticationError),
        (403, "GROUP_AUTHORIZATION_FAILED", roster.AuthorizationError),
        (503, None, roster.UnavailableError),
        (410, "UNKNOWN_MEMBER_ID", roster.RequestError),
        (410, "FENCED_INSTANCE_ID", roster.NameTakenError),
        (409, "INVALID_UPDATE_VERSION", roster.SyncConflictError),
        (403, "FENCED_INSTANCE_ID", roster.NameTakenError),
    ],
)
def test_the_name_chooses_the_class_before_the_status(status, name, expected):
    error = Response(status, {"error": name, "message": "why"}).error()
    assert type(error) is expected
    assert (error.status, error.error_name, error.message) == (status, name, "why")


def test_an_error_of_a_proxy_has_no_name():
    error = Response(503, {"error": {"reason": "no upstream"}}).error()
    assert (type(error), error.error_name) == (roster.UnavailableError, None)
