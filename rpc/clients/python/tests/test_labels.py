import pytest

import roster


@pytest.mark.parametrize("labels", ["gpu", {"region": "eu"}])
def test_labels_must_be_a_list(labels):
    with pytest.raises(TypeError):
        roster.Worker(roster.Client("localhost:1"), "g", ["t"], print, labels=labels)
