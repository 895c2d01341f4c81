'use strict';
// Relates a list of names to the shards that splits and merges have made of them.
//
// A partition is { number, name, isLive, parents }. For a deleted parent, the name is the one that
// it had. A topic lists its partitions by number, so parents come before their children.

// Returns the live shards that have one of the names, or descend from one.
function withDescendants(partitions, names) {
  const result = new Set();
  const family = new Set();
  for (const { number, name, isLive, parents } of partitions) {
    if (names.has(name) || parents.some((parent) => family.has(parent))) {
      family.add(number);
      if (isLive) {
        result.add(name);
      }
    }
  }
  return result;
}

// Returns the names of the live shards and of their ancestors, even deleted ones.
function presentNames(partitions) {
  const names = new Set();
  const ancestors = new Set();
  for (const { number, name, isLive, parents } of [...partitions].reverse()) {
    if (isLive || ancestors.has(number)) {
      names.add(name);
      parents.forEach((parent) => ancestors.add(parent));
    }
  }
  return names;
}

module.exports = { presentNames, withDescendants };
