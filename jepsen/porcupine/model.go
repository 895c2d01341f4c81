package main

import (
	"time"

	"github.com/anishathalye/porcupine"
)

// One operation on a register. Its kind is one of:
//
//	commit, fetch, delete
//	generation  a generation begins
//	credit      a deletion of unknown outcome was requested, and may take effect at any later time
//	forget      the state is unknown from here on
type action struct {
	kind         string
	value        string // what is written or was read; "" if there is no offset
	gen          int64  // the generation that begins, or that a commit names; -1 for none
	sure         bool   // it has certainly taken effect
	deletesGroup bool
}

// A register, and the generation of its group.
type state struct {
	value    string
	gen      int64 // 0 before the first
	credits  int   // deletions of unknown outcome that may still take effect
	anyValue bool  // the value is unknown
	anyGen   bool  // the generation is unknown
}

// Returns whether the action is possible in this state, and the state after it.
func stepState(s state, do action, mayExpire bool) (bool, state) {
	switch do.kind {
	case "forget":
		return true, state{anyValue: true, anyGen: true}
	case "generation":
		ok := s.anyGen || do.gen > s.gen
		s.gen, s.anyGen = do.gen, false
		return ok, s
	case "credit":
		s.credits++
		return true, s
	case "fetch":
		if s.anyValue {
			s.value, s.anyValue = do.value, false
			return true, s
		}
		// A credit is used only when nothing else explains a missing offset. At any other time it
		// would make no difference.
		hasVanished := do.value == "" && s.value != ""
		if hasVanished && !mayExpire {
			s.credits--
			s.value = ""
			return s.credits >= 0, s
		}
		if do.value == "" {
			s.value = ""
		}
		return do.value == s.value, s
	case "delete":
		s.value, s.anyValue = "", false
		return true, s
	default: // commit
		isOtherGeneration := !s.anyGen && do.gen != s.gen
		if do.gen >= 0 && isOtherGeneration {
			return !do.sure, s
		}
		if do.gen >= 0 {
			s.gen, s.anyGen = do.gen, false
		}
		s.value, s.anyValue = do.value, false
		return true, s
	}
}

// With a retention any offset may be gone: a weaker model, in which expiry is always possible.
func model(retention time.Duration) porcupine.Model {
	model := porcupine.NondeterministicModel{
		Init: func() []interface{} { return []interface{}{state{}} },
		Step: func(s, input, _ interface{}) []interface{} {
			do := input.(action)
			ok, next := stepState(s.(state), do, retention > 0)
			var possible []interface{}
			if ok {
				possible = append(possible, next)
			}
			mayHaveNoEffect := !do.sure && (do.kind == "commit" || do.kind == "generation")
			if mayHaveNoEffect {
				possible = append(possible, s)
			}
			return possible
		},
	}
	return model.ToModel()
}
