package main

import (
	"math/rand"
	"sort"

	"github.com/anishathalye/porcupine"
)

// Porcupine's time and memory grow with the number of operations, and exponentially with the number
// that are open at once. So a register is checked in windows of limited length, each from an
// unknown state, and reads are left out where too many operations are open. Both only remove
// knowledge, so no legal history becomes illegal.

// Splits [operations], which are ordered by their calls, after every [length] of them. An operation
// that crosses a window's edge may have taken effect outside. So such a write becomes uncertain,
// and such a read is left out.
func windows(operations []porcupine.Operation, length int) [][]porcupine.Operation {
	var all [][]porcupine.Operation
	var carriedOver []porcupine.Operation // of windows before, that may still be open
	var credits []porcupine.Operation     // of all windows before
	for lo := 0; lo < len(operations); lo += length {
		hi := lo + length
		end := int64(forever)
		if hi >= len(operations) {
			hi = len(operations)
		} else {
			end = operations[hi].Call
		}
		begin := operations[lo].Call
		var window, open []porcupine.Operation
		if lo > 0 {
			window = append(window, porcupine.Operation{Input: action{kind: "forget"},
				Call: begin - 1, Return: begin - 1})
		}
		for _, o := range credits { // used up or not: nobody knows
			o.Call, o.Return = begin, begin
			window = append(window, o)
		}
		for _, o := range carriedOver {
			if o.Return < begin {
				continue
			}
			open = append(open, o)
			if uncertain, isWrite := asUncertain(o); isWrite {
				uncertain.Call = begin
				if uncertain.Input.(action).kind == "credit" {
					uncertain.Return = begin
				}
				window = append(window, uncertain)
			}
		}
		for _, o := range operations[lo:hi] {
			if o.Input.(action).kind == "credit" {
				credits = append(credits, o)
			}
			if o.Return < end {
				window = append(window, o)
				continue
			}
			open = append(open, o)
			if uncertain, isWrite := asUncertain(o); isWrite {
				window = append(window, uncertain)
			}
		}
		carriedOver = open
		all = append(all, window)
	}
	return all
}

// The operation as one that may or may not take effect. Returns false for a read.
func asUncertain(o porcupine.Operation) (porcupine.Operation, bool) {
	do := o.Input.(action)
	switch do.kind {
	case "fetch":
		return o, false
	case "delete":
		do.kind = "credit"
		o.Return = o.Call
	}
	do.sure = false
	o.Input = do
	return o, true
}

// Leaves out a random read wherever more than [width] operations are open at once. Returns the
// remaining operations, and the number of reads left out.
func thin(operations []porcupine.Operation, width int, rng *rand.Rand) ([]porcupine.Operation, int) {
	sort.SliceStable(operations, func(a, b int) bool {
		return operations[a].Call < operations[b].Call
	})
	dropped := make([]bool, len(operations))
	var open []int
	count := 0
	for i := range operations {
		var stillOpen, reads []int
		for _, j := range append(open, i) {
			if operations[j].Return >= operations[i].Call {
				stillOpen = append(stillOpen, j)
				if operations[j].Input.(action).kind == "fetch" {
					reads = append(reads, j)
				}
			}
		}
		open = stillOpen
		if len(open) > width && len(reads) > 0 {
			victim := reads[rng.Intn(len(reads))]
			dropped[victim] = true
			count++
			open = open[:0]
			for _, j := range stillOpen {
				if j != victim {
					open = append(open, j)
				}
			}
		}
	}
	kept := make([]porcupine.Operation, 0, len(operations)-count)
	for i, o := range operations {
		if !dropped[i] {
			kept = append(kept, o)
		}
	}
	return kept, count
}
