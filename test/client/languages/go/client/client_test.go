// What programs do with etcd's Go client, on the three members that -endpoints names.
package client

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/metadata"
)

var endpoints = flag.String("endpoints", "", "host:port of each member, separated by commas")

const patience = time.Minute

// must fails the whole run with the caller's stack.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// connect returns a client of all members, and a key that belongs to this test.
func connect(t *testing.T, changes ...func(*clientv3.Config)) (context.Context, *clientv3.Client, string) {
	config := clientv3.Config{Endpoints: strings.Split(*endpoints, ",")}
	for _, change := range changes {
		change(&config)
	}
	db := must(clientv3.New(config))
	t.Cleanup(func() { db.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx, db, "/" + t.Name() + "/"
}

// events takes `count` events from a watch.
func events(t *testing.T, watch clientv3.WatchChan, count int) (all []*clientv3.Event) {
	for len(all) < count {
		response, isOpen := <-watch
		require.True(t, isOpen, "the watch ended after %d events", len(all))
		require.NoError(t, response.Err())
		all = append(all, response.Events...)
	}
	require.Len(t, all, count)
	return all
}

func TestTransaction(t *testing.T) {
	ctx, db, key := connect(t)
	first := must(db.Put(ctx, key, "Paris")).Header.Revision
	swap := func() *clientv3.TxnResponse {
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", first)
		return must(db.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, "Rome")).Else(clientv3.OpGet(key)).Commit())
	}
	require.True(t, swap().Succeeded)
	require.Equal(t, "Rome", string(swap().Responses[0].GetResponseRange().Kvs[0].Value))
	require.Equal(t, "Paris", string(must(db.Get(ctx, key, clientv3.WithRev(first))).Kvs[0].Value))
	require.Equal(t, "Rome", string(must(db.Delete(ctx, key, clientv3.WithPrevKV())).PrevKvs[0].Value))
}

func TestGetStream(t *testing.T) {
	ctx, db, prefix := connect(t)
	const count = 120
	var revision int64
	for i := range count {
		revision = must(db.Put(ctx, fmt.Sprintf("%s%03d", prefix, i), strings.Repeat("v", 30_000))).Header.Revision
	}
	for name, option := range map[string]clientv3.OpOption{
		"all":         clientv3.WithLimit(0),
		"a page":      clientv3.WithLimit(50),
		"a full page": clientv3.WithLimit(count),
		"keys":        clientv3.WithKeysOnly(),
		"the count":   clientv3.WithCountOnly(),
		"the past":    clientv3.WithRev(revision - 20),
		"nothing":     clientv3.WithRev(revision - count),
	} {
		t.Run(name, func(t *testing.T) {
			whole := must(db.Get(ctx, prefix, clientv3.WithPrefix(), option))
			var last clientv3.RangeStreamResponse
			read := 0
			for last = range must(db.GetStream(ctx, prefix, clientv3.WithPrefix(), option)) {
				require.NoError(t, last.Err())
				for _, pair := range last.Kvs {
					require.Equal(t, string(whole.Kvs[read].Key), string(pair.Key))
					require.Len(t, pair.Value, len(whole.Kvs[read].Value))
					read++
				}
			}
			require.Len(t, whole.Kvs, read)
			require.Equal(t, []any{revision, whole.Count, whole.More}, []any{last.Header.Revision, last.Count, last.More})
			require.Equal(t, read > 0, len(last.Kvs) > 0, "the last pairs travel with the header")
		})
	}
}

func TestWatchInFragments(t *testing.T) {
	// The one revision that deletes all keys is larger than this client accepts in a message.
	ctx, db, prefix := connect(t, func(config *clientv3.Config) { config.MaxCallRecvMsgSize = 3 << 20 })
	const count, valueBytes = 8, 500_000
	var filled int64
	for i := range count {
		filled = must(db.Put(ctx, prefix+strconv.Itoa(i), strings.Repeat("v", valueBytes))).Header.Revision
	}
	// etcd can send a revision whole if it is ready before the watch is confirmed, so the delete comes after that.
	watch := db.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(filled+1), clientv3.WithPrevKV(), clientv3.WithFragment(), clientv3.WithCreatedNotify())
	require.True(t, (<-watch).Created)
	must(db.Delete(ctx, prefix, clientv3.WithPrefix()))
	response := <-watch
	require.NoError(t, response.Err())
	require.Equal(t, count, len(response.Events))
	for _, event := range response.Events {
		require.Equal(t, valueBytes, len(event.PrevKv.Value))
	}
}

func TestWatchProgress(t *testing.T) {
	ctx, db, key := connect(t)
	watch := db.Watch(ctx, key, clientv3.WithCreatedNotify())
	require.True(t, (<-watch).Created)
	revision := must(db.Put(ctx, "/elsewhere", "")).Header.Revision
	// The watch's member may lag, and may ignore a request while it does.
	for reached := int64(0); reached < revision; {
		require.NoError(t, db.RequestProgress(ctx))
		select {
		case response := <-watch:
			require.True(t, response.IsProgressNotify())
			reached = response.Header.Revision
		case <-time.After(100 * time.Millisecond):
		}
	}
	periodic := <-db.Watch(ctx, key, clientv3.WithProgressNotify())
	require.True(t, periodic.IsProgressNotify())
	require.Equal(t, revision, periodic.Header.Revision)
}

// Go ends a watch stream by cancelling it. Many short watches are no flood, and cost no other call of the client.
func TestShortWatches(t *testing.T) {
	ctx, client, key := connect(t, func(config *clientv3.Config) { config.Endpoints = config.Endpoints[:1] })
	var watchers sync.WaitGroup
	for range 256 {
		watchers.Go(func() {
			for range 100 {
				watcher := clientv3.NewWatcher(client)
				assert.True(t, (<-watcher.Watch(ctx, key, clientv3.WithCreatedNotify())).Created)
				watcher.Close()
			}
		})
	}
	watching, done := context.WithCancel(ctx)
	go func() {
		watchers.Wait()
		done()
	}()
	for watching.Err() == nil {
		_, err := client.Put(ctx, key+"/other", "value")
		assert.NoError(t, err)
	}
}

func TestCompaction(t *testing.T) {
	// One member, because another may not have compacted yet when the watch reaches it.
	ctx, db, key := connect(t, func(config *clientv3.Config) { config.Endpoints = config.Endpoints[:1] })
	old := must(db.Put(ctx, key, "old")).Header.Revision
	kept := must(db.Put(ctx, key, "new")).Header.Revision
	must(db.Compact(ctx, kept))
	_, err := db.Get(ctx, key, clientv3.WithRev(old))
	require.ErrorIs(t, err, rpctypes.ErrCompacted)
	_, err = clientv3.GetStreamToGetResponse(must(db.GetStream(ctx, key, clientv3.WithRev(old))))
	require.ErrorIs(t, err, rpctypes.ErrCompacted)
	response := <-db.Watch(ctx, key, clientv3.WithRev(old))
	require.ErrorIs(t, response.Err(), rpctypes.ErrCompacted)
	require.Equal(t, kept, response.CompactRevision)
}

func TestLeases(t *testing.T) {
	ctx, db, prefix := connect(t)
	// The renewed lease is the older one, so it would end first.
	renewed := must(db.Grant(ctx, 4)).ID
	renewals := must(db.KeepAlive(ctx, renewed))
	forgotten := must(db.Grant(ctx, 5)).ID
	must(db.Put(ctx, prefix+"renewed", "", clientv3.WithLease(renewed)))
	revision := must(db.Put(ctx, prefix+"forgotten", "", clientv3.WithLease(forgotten))).Header.Revision
	watch := db.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(revision+1))
	require.Equal(t, prefix+"forgotten", string(events(t, watch, 1)[0].Kv.Key))
	require.Equal(t, [][]byte{[]byte(prefix + "renewed")}, must(db.TimeToLive(ctx, renewed, clientv3.WithAttachedKeys())).Keys)
	_, err := db.KeepAliveOnce(ctx, forgotten)
	require.ErrorIs(t, err, rpctypes.ErrLeaseNotFound)

	must(db.Revoke(ctx, renewed))
	require.Equal(t, clientv3.EventTypeDelete, events(t, watch, 1)[0].Type)
	for range renewals {
	}
	require.NoError(t, ctx.Err(), "the renewals end with the lease")
}

// countTogether lets four clients call `increment` ten times each, and verifies that the key has counted every call.
func countTogether(t *testing.T, increment func(ctx context.Context, session *concurrency.Session, key string) error) {
	ctx, db, prefix := connect(t)
	var workers sync.WaitGroup
	for range 4 {
		_, own, _ := connect(t)
		workers.Go(func() {
			session := must(concurrency.NewSession(own))
			defer session.Close()
			for range 10 {
				assert.NoError(t, increment(ctx, session, prefix+"count"))
			}
		})
	}
	workers.Wait()
	require.Len(t, must(db.Get(ctx, prefix+"count")).Kvs[0].Value, 40)
}

func TestMutex(t *testing.T) {
	countTogether(t, func(ctx context.Context, session *concurrency.Session, key string) error {
		mutex := concurrency.NewMutex(session, key+"-lock")
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		tally := "|"
		for _, pair := range must(session.Client().Get(ctx, key)).Kvs {
			tally += string(pair.Value)
		}
		must(session.Client().Put(ctx, key, tally))
		return mutex.Unlock(ctx)
	})
}

func TestSoftwareTransactionalMemory(t *testing.T) {
	countTogether(t, func(ctx context.Context, session *concurrency.Session, key string) error {
		_, err := concurrency.NewSTM(session.Client(), func(memory concurrency.STM) error {
			memory.Put(key, memory.Get(key)+"|")
			return nil
		}, concurrency.WithAbortContext(ctx))
		return err
	})
}

func TestElection(t *testing.T) {
	ctx, db, name := connect(t)
	annSession, bobSession := must(concurrency.NewSession(db)), must(concurrency.NewSession(db))
	defer bobSession.Close()
	ann, bob := concurrency.NewElection(annSession, name), concurrency.NewElection(bobSession, name)
	require.NoError(t, ann.Campaign(ctx, "ann"))
	observed := bob.Observe(ctx)
	next := func() string { return string((<-observed).Kvs[0].Value) }
	require.Equal(t, "ann", next())

	elected := make(chan error, 1)
	go func() { elected <- concurrency.NewElection(bobSession, name).Campaign(ctx, "bob") }()
	require.NoError(t, ann.Proclaim(ctx, "ann again"))
	require.Equal(t, "ann again", next())
	require.Empty(t, elected)
	require.NoError(t, annSession.Close())
	require.NoError(t, <-elected)
	require.Equal(t, "bob", next())
	require.ErrorIs(t, ann.Proclaim(ctx, "too late"), concurrency.ErrElectionNotLeader)
}

func TestMembers(t *testing.T) {
	ctx, db, _ := connect(t)
	var listed, answering []uint64
	for _, member := range must(db.MemberList(ctx)).Members {
		listed = append(listed, member.ID)
	}
	require.NoError(t, db.Sync(ctx))
	for _, endpoint := range db.Endpoints() {
		status := must(db.Status(ctx, endpoint))
		require.Contains(t, listed, status.Leader)
		answering = append(answering, status.Header.MemberId)
	}
	require.Len(t, listed, 3)
	require.ElementsMatch(t, listed, answering)
}

// This test comes last. Whoever runs it kills the leader when asked, and then closes the standard input.
func TestKilledLeader(t *testing.T) {
	ctx, db, prefix := connect(t)
	const ttlSeconds = 10
	session := must(concurrency.NewSession(db, concurrency.WithTTL(ttlSeconds)))
	mutex := concurrency.NewMutex(session, "/held")
	require.NoError(t, mutex.Lock(ctx))
	// Streams go to the members in turn, so one of three is on the leader. A context with other metadata gets its own stream.
	var watches []clientv3.WatchChan
	for i := range 3 {
		own := metadata.AppendToOutgoingContext(ctx, "watcher", strconv.Itoa(i))
		watches = append(watches, db.Watch(own, prefix, clientv3.WithPrefix(), clientv3.WithRev(mutex.Header().Revision)))
	}
	const count = 20
	for i := range count {
		if i == count/2 {
			fmt.Println("kill the leader")
			must(io.ReadAll(os.Stdin))
		}
		require.NoError(t, create(ctx, db, prefix+strconv.Itoa(i)))
	}
	for _, watch := range watches {
		for i, event := range events(t, watch, count) {
			require.Equal(t, prefix+strconv.Itoa(i), string(event.Kv.Key))
		}
	}

	// A lease that is granted now and never renewed ends after the session's would, had its renewals stopped.
	unrenewed := must(db.Put(ctx, "/unrenewed", "", clientv3.WithLease(must(db.Grant(ctx, ttlSeconds+2)).ID)))
	events(t, db.Watch(ctx, "/unrenewed", clientv3.WithRev(unrenewed.Header.Revision+1)), 1)
	require.True(t, must(db.Txn(ctx).If(mutex.IsOwner()).Commit()).Succeeded)
	require.ErrorIs(t, concurrency.NewMutex(must(concurrency.NewSession(db)), "/held").TryLock(ctx), concurrency.ErrLocked)
}

// create writes a key once, however many attempts that takes.
func create(ctx context.Context, db *clientv3.Client, key string) (err error) {
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, time.Second)
		_, err = db.Txn(attempt).If(clientv3.Compare(clientv3.Version(key), "=", 0)).Then(clientv3.OpPut(key, "")).Commit()
		cancel()
		if err == nil {
			return nil
		}
	}
	return errors.Join(ctx.Err(), err)
}
