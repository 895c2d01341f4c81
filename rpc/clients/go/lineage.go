package roster

// Relates a list of names to the shards that splits and merges have made of them.

import "slices"

// A topic lists its partitions by number, so parents come before their children.
type partition struct {
	number  int
	name    string // For a deleted parent, the name that it had.
	isLive  bool
	parents []int
}

// withDescendants returns the live shards that have one of the names, or descend from one.
func withDescendants(partitions []partition, names map[string]bool) map[string]bool {
	result := map[string]bool{}
	family := map[int]bool{}
	isInFamily := func(number int) bool { return family[number] }
	for _, p := range partitions {
		if names[p.name] || slices.ContainsFunc(p.parents, isInFamily) {
			family[p.number] = true
			if p.isLive {
				result[p.name] = true
			}
		}
	}
	return result
}

// presentNames returns the names of the live shards and of their ancestors, even deleted ones.
func presentNames(partitions []partition) map[string]bool {
	names := map[string]bool{}
	ancestors := map[int]bool{}
	for i := len(partitions) - 1; i >= 0; i-- {
		p := partitions[i]
		if p.isLive || ancestors[p.number] {
			names[p.name] = true
			for _, parent := range p.parents {
				ancestors[parent] = true
			}
		}
	}
	return names
}
