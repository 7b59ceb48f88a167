// Package breadth has the operations of `npm run bench -- breadth` that a client sends to a server.
// bench/breadth/requests.ts gives each its title and its sizes.
package breadth

import "context"

// run is the timed work. It is repeated, and fails if an answer is wrong.
type run = func(ctx context.Context) error

// prepare is not timed. Its context lasts until the stage is cleaned up.
type prepare = func(ctx context.Context, s *Stage) (run, error)

// Operations are listed by the value of the flag -operation.
var Operations = map[string]prepare{
	"list":           ranged(list),
	"keys":           ranged(keysOnly),
	"count":          ranged(count),
	"old-count":      ranged(oldCount),
	"old-page":       ranged(oldPage),
	"last-key":       ranged(lastKey),
	"first-created":  ranged(firstCreated),
	"last-modified":  ranged(lastModified),
	"modified-since": ranged(modifiedSince),
	"sorted":         ranged(sorted),
	"txn-gets":       txnOfGets,
	"put":            put,

	"old-events":       oldEvents,
	"old-event":        oldEventOfOneKey,
	"create-watchers":  createWatchers,
	"put-to-watchers":  putToWatchers,
	"put-past-watches": putPastWatchers,

	"grant":        grantAndRevoke,
	"renew":        renewOnce,
	"time-to-live": timeToLive,
	"leases":       listLeases,

	"mutex":    contend(mutex),
	"election": contend(election),

	"add-roles":   addAndDeleteRoles,
	"login":       withRoles(login),
	"auth-put":    withRoles(permittedPut),
	"auth-get":    withRoles(permittedGet),
	"change-role": withRoles(changeRoleAndGet),

	"json-put":        jsonPut,
	"json-list":       jsonList,
	"json-old-events": jsonOldEvents,
	"json-lock":       contend(jsonLock),
	"json-election":   contend(jsonElection),

	"health":  atOnce(page("/health", `"health":"true"`)),
	"readyz":  atOnce(page("/readyz", "ok")),
	"livez":   atOnce(page("/livez", "ok")),
	"version": atOnce(page("/version", `"etcdserver"`)),
	"metrics": atOnce(page("/metrics", "etcd_server_has_leader 1")),
	"status":  atOnce(status),
	"members": atOnce(members),
	"connect": atOnce(connect),

	"hash":       hash,
	"defragment": defragmentEmptied,
}
