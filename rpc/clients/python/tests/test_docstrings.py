"""The API reference is generated from the docstrings, so they must be complete."""

import inspect

import pytest

import roster
from roster import kinesis, probes, testing


@pytest.mark.parametrize("module", [roster, kinesis, probes, testing])
def test_all_that_is_public_has_a_docstring(module):
    for name in module.__all__:
        public = getattr(module, name)
        assert public.__doc__, name
        for method_name, method in inspect.getmembers(public, inspect.isfunction):
            assert method_name.startswith("_") or method.__doc__, method


@pytest.mark.parametrize("module", [roster, kinesis, probes, testing])
def test_all_public_annotations_can_be_evaluated(module):
    """inspect.signature() evaluates them, and so does the autospec of a user's mock."""
    for name in module.__all__:
        for _, method in inspect.getmembers(getattr(module, name), inspect.isfunction):
            inspect.signature(method)


@pytest.mark.parametrize("public", [roster.Worker, roster.Client, testing.BaseFakeShard])
def test_each_option_is_described(public):
    for option in inspect.signature(public).parameters:
        assert f" {option}: " in public.__doc__
