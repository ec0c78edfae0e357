package kubernetes

import (
	"context"
	"errors"
	"flag"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcd "go.etcd.io/etcd/client/v3/kubernetes"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/apis/example"
	examplev1 "k8s.io/apiserver/pkg/apis/example/v1"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3"
	suite "k8s.io/apiserver/pkg/storage/testing"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/utils/clock"
)

var endpoints = flag.String("endpoints", "", "host:port of each member, separated by commas")

const (
	patience = time.Minute
	// The suite's stand-in for encryption puts this before every value.
	valueMark = "sealed:"
	// Where API servers agree on the compacted revision. It has no prefix.
	compactionKey = "compact_rev_key"
)

var (
	pods      = schema.GroupResource{Resource: "pods"}
	errRotten = errors.New("bits flipped")
)

// A store is Kubernetes' storage layer on the cluster, with no objects at first and with the hooks that the suite asks for.
type store struct {
	storage.Interface
	client *etcd.Client
	prefix string
	codec  *breakableCodec
	// The transformer in use is `current`. It is `usual` unless a test has replaced it.
	usual   *suite.PrefixTransformer
	current atomic.Pointer[value.Transformer]
	lists   *suite.KubernetesRecorder
	reads   *suite.KVRecorder
	// Finds a pod's name and namespace in its key. A test may replace it before it watches.
	parseKey storage.ReverseKeyFunc
}

func newPod() runtime.Object     { return &example.Pod{} }
func newPodList() runtime.Object { return &example.PodList{} }

func podCodec(t *testing.T) runtime.Codec {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, metav1.SchemeGroupVersion)
	require.NoError(t, errors.Join(example.AddToScheme(scheme), examplev1.AddToScheme(scheme)))
	return serializer.NewCodecFactory(scheme).LegacyCodec(examplev1.SchemeGroupVersion)
}

func openStore(t *testing.T, prefix string) *store {
	client, err := etcd.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ",")})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	_, err = client.Delete(t.Context(), compactionKey)
	require.NoError(t, err)
	_, err = client.Delete(t.Context(), prefix+"/pods", clientv3.WithPrefix())
	require.NoError(t, err)

	s := &store{
		client:   client,
		prefix:   prefix,
		codec:    &breakableCodec{Codec: podCodec(t)},
		usual:    suite.NewPrefixTransformer([]byte(valueMark), false),
		lists:    suite.NewKubernetesRecorder(client.Kubernetes),
		parseKey: suite.PodReverseKeyFunc("/pods", true),
	}
	s.use(s.usual)
	s.reads = suite.NewKVRecorder(client.KV, s.lists)
	client.KV, client.Kubernetes = s.reads, s.lists

	compactor := etcd3.NewCompactor(client.Client, 0, clock.RealClock{}, nil)
	t.Cleanup(compactor.Stop)
	// By default a lease is shared for a minute, which is longer than the suite waits for a key to expire.
	leases := etcd3.NewDefaultLeaseManagerConfig()
	leases.ReuseDurationSeconds = 1
	versioner := storage.APIObjectVersioner{}
	decoder := etcd3.NewDefaultDecoder(s.codec, versioner)
	parseKey := func(key string) (string, string, error) { return s.parseKey(key) }
	layer, err := etcd3.New(client, compactor, s.codec, newPod, newPodList, parseKey, s.prefix, "/pods/", pods, s, leases, decoder, versioner)
	require.NoError(t, err)
	t.Cleanup(layer.Close)
	s.Interface = layer
	return s
}

func (s *store) UnderlyingStorage() storage.Interface { return s.Interface }

func (s *store) use(transformer value.Transformer) (undo func()) {
	before := s.current.Swap(&transformer)
	return func() { s.current.Store(before) }
}

func (s *store) TransformFromStorage(ctx context.Context, data []byte, of value.Context) ([]byte, bool, error) {
	return (*s.current.Load()).TransformFromStorage(ctx, data, of)
}

func (s *store) TransformToStorage(ctx context.Context, data []byte, of value.Context) ([]byte, error) {
	return (*s.current.Load()).TransformToStorage(ctx, data, of)
}

func (s *store) UpdatePrefixTransformer(change suite.PrefixTransformerModifier) func() {
	return s.use(change(suite.NewPrefixTransformer([]byte(valueMark), false)))
}

func (s *store) UpdateTransformer(change suite.TransformerModifier) func() {
	return s.use(change(s.usual))
}

// breakTransformer makes every stored value unreadable, or readable again.
func (s *store) breakTransformer(isBroken bool) {
	if isBroken {
		s.use(unreadable{s.usual})
	} else {
		s.use(s.usual)
	}
}

type unreadable struct{ value.Transformer }

func (unreadable) TransformFromStorage(context.Context, []byte, value.Context) ([]byte, bool, error) {
	return nil, false, errRotten
}

// corruptionError is the error by which the storage layer knows a corrupt object. Its type is not exported.
func corruptionError() error {
	_, _, err := etcd3.WithCorruptObjErrorHandlingTransformer(unreadable{}).TransformFromStorage(context.Background(), nil, nil)
	return err
}

type breakableCodec struct {
	runtime.Codec
	isBroken atomic.Bool
}

func (c *breakableCodec) Decode(data []byte, kind *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	if c.isBroken.Load() {
		return nil, nil, errRotten
	}
	return c.Codec.Decode(data, kind, into)
}

// checkStored reads a key past the storage layer: it must hold a pod, whose version is the key's revision and no part of the value.
func (s *store) checkStored(ctx context.Context, t *testing.T, key string) {
	found, err := s.client.KV.Get(ctx, s.prefix+key)
	require.NoError(t, err)
	require.Len(t, found.Kvs, 1)
	var pod example.Pod
	require.NoError(t, runtime.DecodeInto(s.codec, found.Kvs[0].Value[len(valueMark):], &pod))
	require.Empty(t, pod.ResourceVersion)
}

// checkDecoded verifies that a list has read no more objects than it had to.
func (s *store) checkDecoded(t *testing.T, _, objects uint64) {
	require.Equal(t, objects, s.usual.GetReadsAndReset())
}

func (s *store) raiseRevision(ctx context.Context, t *testing.T) int64 {
	put, err := s.client.KV.Put(ctx, "unrelated", "")
	require.NoError(t, err)
	return put.Header.Revision
}

// compact does what an API server's compactor does, and waits until the storage layer has seen it.
func (s *store) compact(ctx context.Context, t *testing.T, resourceVersion string) {
	revision, err := strconv.ParseInt(resourceVersion, 10, 64)
	require.NoError(t, err)
	agreed, err := s.client.Kubernetes.Get(ctx, compactionKey, etcd.GetOptions{})
	require.NoError(t, err)
	_, _, _, err = etcd3.Compact(ctx, s.client.Client, agreed.KV.GetVersion(), revision)
	require.NoError(t, err)
	require.Eventually(t, func() bool { return s.CompactRevision() == revision }, patience, 10*time.Millisecond)
}

func (s *store) keys(ctx context.Context) ([]string, error) {
	found, err := s.client.KV.Get(ctx, s.prefix+"/pods/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	var keys []string
	for _, pair := range found.Kvs {
		keys = append(keys, string(pair.Key))
	}
	return keys, nil
}
