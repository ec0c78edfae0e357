// Kubernetes' storage layer runs the storage tests that Kubernetes exports, on the cluster that -endpoints names.
// The cluster must be new, and send progress notifications every second.
//
// The tests run one after another, because some count revisions.
package kubernetes

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	storagefeature "k8s.io/apiserver/pkg/storage/feature"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/testing/correctness"
	"k8s.io/apiserver/pkg/util/feature"
	"k8s.io/component-base/featuregate"
	gatetesting "k8s.io/component-base/featuregate/testing"
)

type body = func(context.Context, *testing.T, *store)

type storageTest struct {
	name string
	run  body
}

// plain adapts a test that needs no hook.
func plain(run func(context.Context, *testing.T, storage.Interface)) body {
	return func(ctx context.Context, t *testing.T, s *store) { run(ctx, t, s) }
}

// transforming adapts a test that replaces the transformer.
func transforming(run func(context.Context, *testing.T, suite.InterfaceWithPrefixTransformer)) body {
	return func(ctx context.Context, t *testing.T, s *store) { run(ctx, t, s) }
}

// hooked adapts a test that takes one method of the store as its hook.
func hooked[Hook any](run func(context.Context, *testing.T, storage.Interface, Hook), hookOf func(*store) Hook) body {
	return func(ctx context.Context, t *testing.T, s *store) { run(ctx, t, s, hookOf(s)) }
}

func storedCheck(s *store) suite.KeyValidation     { return s.checkStored }
func decodedCheck(s *store) suite.CallsValidation  { return s.checkDecoded }
func compaction(s *store) suite.Compaction         { return s.compact }
func revisionRaiser(s *store) suite.IncreaseRVFunc { return s.raiseRevision }

var objectTests = []storageTest{
	{"Create", hooked(suite.RunTestCreate, storedCheck)},
	{"CreateWithTTL", plain(suite.RunTestCreateWithTTL)},
	{"CreateWithKeyExist", plain(suite.RunTestCreateWithKeyExist)},
	{"Get", hooked(suite.RunTestGet, revisionRaiser)},
	{"KeySchema", plain(suite.RunTestKeySchema)},
	{"UnconditionalDelete", plain(suite.RunTestUnconditionalDelete)},
	{"ConditionalDelete", plain(suite.RunTestConditionalDelete)},
	{"DeleteWithSuggestion", plain(suite.RunTestDeleteWithSuggestion)},
	{"DeleteWithSuggestionAndConflict", plain(suite.RunTestDeleteWithSuggestionAndConflict)},
	{"DeleteWithConflict", plain(suite.RunTestDeleteWithConflict)},
	{"DeleteWithSuggestionOfDeletedObject", plain(suite.RunTestDeleteWithSuggestionOfDeletedObject)},
	{"ValidateDeletionWithSuggestion", plain(suite.RunTestValidateDeletionWithSuggestion)},
	{"ValidateDeletionWithOnlySuggestionValid", plain(suite.RunTestValidateDeletionWithOnlySuggestionValid)},
	{"PreconditionalDeleteWithSuggestion", plain(suite.RunTestPreconditionalDeleteWithSuggestion)},
	{"PreconditionalDeleteWithOnlySuggestionPass", plain(suite.RunTestPreconditionalDeleteWithOnlySuggestionPass)},
	{"GuaranteedUpdate", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestGuaranteedUpdate(ctx, t, s, s.checkStored)
	}},
	{"GuaranteedUpdateWithTTL", plain(suite.RunTestGuaranteedUpdateWithTTL)},
	{"GuaranteedUpdateChecksStoredData", transforming(suite.RunTestGuaranteedUpdateChecksStoredData)},
	{"GuaranteedUpdateWithConflict", plain(suite.RunTestGuaranteedUpdateWithConflict)},
	{"GuaranteedUpdateWithSuggestionAndConflict", plain(suite.RunTestGuaranteedUpdateWithSuggestionAndConflict)},
	{"OptimisticConcurrency", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestOptimisticConcurrency(ctx, t, s, false, s.lists)
	}},
	{"DeleteOnce", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestDeleteOnce(ctx, t, s, s.prefix, s.codec)
	}},
	{"UpdateOnce", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestUpdateOnce(ctx, t, s, s.prefix, s.codec)
	}},
	{"TransformationFailure", transforming(suite.RunTestTransformationFailure)},
	{"GetListNonRecursive", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestGetListNonRecursive(ctx, t, s.raiseRevision, s)
	}},
	{"ListPaginationRareObject", hooked(suite.RunTestListPaginationRareObject, decodedCheck)},
	{"ListContinuationWithFilter", hooked(suite.RunTestListContinuationWithFilter, decodedCheck)},
	{"ListResourceVersionMatch", transforming(suite.RunTestListResourceVersionMatch)},
	{"NamespaceScopedList", plain(suite.RunTestNamespaceScopedList)},
	{"Stats", func(ctx context.Context, t *testing.T, s *store) { suite.RunTestStats(ctx, t, s, s.codec, s, false) }},
	{"StatsWithSizes", func(ctx context.Context, t *testing.T, s *store) {
		require.NoError(t, s.EnableResourceSizeEstimation(s.keys))
		suite.RunTestStats(ctx, t, s, s.codec, s, true)
	}},
}

var watchTests = []storageTest{
	{"Watch", plain(suite.RunTestWatch)},
	{"ClusterScopedWatch", plain(suite.RunTestClusterScopedWatch)},
	{"NamespaceScopedWatch", plain(suite.RunTestNamespaceScopedWatch)},
	{"DeleteTriggerWatch", plain(suite.RunTestDeleteTriggerWatch)},
	{"WatchFromNonZero", plain(suite.RunTestWatchFromNonZero)},
	{"DelayedWatchDelivery", plain(suite.RunTestDelayedWatchDelivery)},
	{"WatchError", transforming(suite.RunTestWatchError)},
	{"WatchErrorIsBlockingFurtherEvents", transforming(suite.RunWatchErrorIsBlockingFurtherEvents)},
	{"WatchContextCancel", plain(suite.RunTestWatchContextCancel)},
	{"WatcherTimeout", plain(suite.RunTestWatcherTimeout)},
	{"WatchDeleteEventObjectHaveLatestRV", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestWatchDeleteEventObjectHaveLatestRV(ctx, t, s, true, false, nil)
	}},
	{"WatchDeleteEventWithoutPrevKV", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestWatchDeleteEventObjectHaveLatestRV(ctx, t, s, true, true, nil)
	}},
	{"WatchWithoutPrevKVReverseError", func(ctx context.Context, t *testing.T, s *store) {
		s.parseKey = func(string) (string, string, error) { return "", "", errRotten }
		suite.RunTestWatchWithoutPrevKVReverseError(ctx, t, s, errRotten)
	}},
	{"WatchMultiKeyTransaction", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestWatchMultiKeyTransaction(ctx, t, s, s.client.Client)
	}},
	{"WatchInitializationSignal", plain(suite.RunTestWatchInitializationSignal)},
	{"ProgressNotify", hooked(suite.RunOptionalTestProgressNotify, revisionRaiser)},
	{"WatchDispatchBookmarkEvents", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestWatchDispatchBookmarkEvents(ctx, t, s, false)
	}},
	{"SendInitialEventsBackwardCompatibility", plain(suite.RunSendInitialEventsBackwardCompatibility)},
}

// These need the feature gate AllowUnsafeMalformedObjectDeletion.
var corruptionTests = []storageTest{
	{"DeleteWithConflictAndMissingExpectedError", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestDeleteWithConflictAndMissingExpectedTransformOrDecodeError(ctx, t, s, s.codec.isBroken.Store)
	}},
	{"DeleteExpectedTransformError", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestDeleteExpectedTransformOrDecodeError(ctx, t, s, s.breakTransformer)
	}},
	{"DeleteExpectedDecodeError", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestDeleteExpectedTransformOrDecodeError(ctx, t, s, s.codec.isBroken.Store)
	}},
	{"DeleteWithSuggestionAndMissingExpectedError", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestDeleteWithSuggestionAndMissingExpectedTransformOrDecodeError(ctx, t, s)
	}},
	{"GetListWithErrorAggregation", func(ctx context.Context, t *testing.T, s *store) {
		s.Interface = etcd3.NewStoreWithUnsafeCorruptObjectDeletion(s.Interface, pods)
		suite.RunTestGetListWithErrorAggregation(ctx, t, s, corruptionError())
	}},
	{"WatchWithUnsafeDelete", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestWatchWithUnsafeDelete(ctx, t, s, corruptionError())
	}},
}

// These read by RangeStream if they may. They run with it and without.
var listTests = []storageTest{
	{"ListPaging", plain(suite.RunTestListPaging)},
	{"ListContinuation", hooked(suite.RunTestListContinuation, decodedCheck)},
	{"GetListRecursivePrefix", plain(suite.RunTestGetListRecursivePrefix)},
	{"GetListWithoutErrorAggregation", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestGetListWithoutErrorAggregation(ctx, t, s, corruptionError())
	}},
	{"ConsistentList", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestConsistentList(ctx, t, s, s.raiseRevision, false, true, false)
	}},
	{"WatchSemantics", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunWatchSemantics(ctx, t, &unhurried{Interface: s})
	}},
	{"WatchSemanticInitialEventsExtended", plain(suite.RunWatchSemanticInitialEventsExtended)},
	{"WatchListMatchSingle", plain(suite.RunWatchListMatchSingle)},
}

// As listTests, but they compact. They run last, because others watch from revision 1.
var compactingListTests = []storageTest{
	{"List", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestList(ctx, t, s, s.compact, false, s.lists)
	}},
	{"ListInconsistentContinuation", hooked(suite.RunTestListInconsistentContinuation, compaction)},
	{"CompactRevision", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestCompactRevision(ctx, t, s, s.raiseRevision, s.compact)
	}},
	{"WatchResync", func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestWatchResync(ctx, t, s, false, false, s.compact, nil, nil)
	}},
}

// These compare the keys in error messages.
var expectsNoPrefix = map[string]bool{"Get": true, "GetListWithErrorAggregation": true, "GetListWithoutErrorAggregation": true}

type gates = map[featuregate.Feature]bool

// runAll runs each test on a store of its own, and then `after`.
func runAll(t *testing.T, tests []storageTest, suffix string, set gates, after func(*testing.T, *store)) {
	for _, test := range tests {
		t.Run(test.name+suffix, func(t *testing.T) {
			for gate, isOn := range set {
				gatetesting.SetFeatureGateDuringTest(t, feature.DefaultFeatureGate, gate, isOn)
			}
			// Some tests watch from revision 1, and must not see the keys of others.
			prefix := "/" + test.name + suffix
			if expectsNoPrefix[test.name] {
				prefix = ""
			}
			s := openStore(t, prefix)
			// A cleanup runs after the parallel subtests too.
			t.Cleanup(func() { after(t, s) })
			test.run(context.Background(), t, s)
		})
	}
}

// The storage layer falls back to Range in silence if the store lacks RangeStream.
func neverFellBack(t *testing.T, _ *store) {
	require.True(t, storagefeature.DefaultFeatureSupportChecker.Supports(storage.RangeStream), "it fell back to Range")
}

func streamed(t *testing.T, s *store) {
	neverFellBack(t, s)
	require.NotZero(t, s.reads.GetStreamReadsAndReset(), "calls of RangeStream")
}

func neverStreamed(t *testing.T, s *store) {
	require.Zero(t, s.reads.GetStreamReadsAndReset(), "calls of RangeStream")
}

func runLists(t *testing.T, tests []storageTest) {
	const aggregatesErrors = features.AllowUnsafeMalformedObjectDeletion
	runAll(t, tests, "", gates{features.EtcdRangeStream: true, aggregatesErrors: false}, streamed)
	runAll(t, tests, "-unstreamed", gates{features.EtcdRangeStream: false, aggregatesErrors: false}, neverStreamed)
}

func TestStorage(t *testing.T) {
	streaming := gates{features.EtcdRangeStream: true}
	runAll(t, objectTests, "", streaming, neverFellBack)
	runAll(t, watchTests, "", streaming, neverFellBack)
	runAll(t, corruptionTests, "", gates{features.EtcdRangeStream: true, features.AllowUnsafeMalformedObjectDeletion: true}, neverFellBack)
	runLists(t, listTests)
	runLists(t, compactingListTests)
	runAll(t, []storageTest{{"WatchFromZero", hooked(suite.RunTestWatchFromZero, compaction)}}, "", streaming, neverFellBack)
}

// Kubernetes compares every answer with its model of a store. The model starts at revision 1 and the test compacts, so it cannot
// share a cluster with TestStorage.
func TestModel(t *testing.T) {
	s := openStore(t, "")
	t.Cleanup(func() { streamed(t, s) })
	keyOf := func(pod runtime.Object) (string, error) { return storage.NamespaceKeyFunc("/pods/", pod) }
	correctness.RunTestCorrectness(t.Context(), t, s, s.prefix, keyOf, s.compact)
}

// What `kubectl get events` asks of the store, under the default feature gates: pages of 500 objects. This test is our own.
func TestFullPages(t *testing.T) {
	const count, pageSize = 1001, 500
	s := openStore(t, "/registry")
	for i := range count {
		pod := &example.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "all", Name: fmt.Sprintf("%04d", i)}}
		require.NoError(t, s.Create(t.Context(), "/pods/all/"+pod.Name, pod, nil, 0))
	}
	options := storage.ListOptions{Recursive: true, Predicate: storage.Everything}
	options.Predicate.Limit = pageSize
	for listed := 0; listed < count; listed += pageSize {
		var page example.PodList
		require.NoError(t, s.GetList(t.Context(), "/pods/", options, &page))
		require.Len(t, page.Items, min(pageSize, count-listed))
		require.Equal(t, fmt.Sprintf("%04d", listed), page.Items[0].Name)
		if remaining := int64(count - listed - pageSize); remaining > 0 {
			require.Equal(t, &remaining, page.RemainingItemCount)
		}
		options.Predicate.Continue = page.Continue
	}
	require.Empty(t, options.Predicate.Continue)
	streamed(t, s)
}
