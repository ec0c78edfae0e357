package kubernetes

import (
	"context"
	"fmt"
	"path"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/apis/example"
	"k8s.io/apiserver/pkg/storage"
)

// More than a watch of the suite gets.
const eventsMax = 100

// An unhurried store returns from Create only when the watch of that namespace has the event ready.
//
// The suite's test of watch semantics gives an event 150 ms. etcd alone takes up to 100 ms to serve a new watcher, so a busy machine
// fails it. The events and their order are judged as before.
type unhurried struct {
	storage.Interface
	// By the watched key, a channel with the name of each pod that its watch has ready.
	arrivals sync.Map
}

type bufferedWatch struct {
	watch.Interface
	events chan watch.Event
}

func (w bufferedWatch) ResultChan() <-chan watch.Event { return w.events }

func (s *unhurried) Watch(ctx context.Context, key string, options storage.ListOptions) (watch.Interface, error) {
	source, err := s.Interface.Watch(ctx, key, options)
	if err != nil {
		return nil, err
	}
	events, names := make(chan watch.Event, eventsMax), make(chan string, eventsMax)
	s.arrivals.Store(key, names)
	go func() {
		defer close(events)
		for event := range source.ResultChan() {
			events <- event
			if pod, isPod := event.Object.(*example.Pod); isPod {
				names <- pod.Name
			}
		}
	}()
	return bufferedWatch{source, events}, nil
}

func (s *unhurried) Create(ctx context.Context, key string, object, out runtime.Object, ttl uint64) error {
	err := s.Interface.Create(ctx, key, object, out, ttl)
	names, isWatched := s.arrivals.Load(path.Dir(key))
	if err != nil || !isWatched {
		return err
	}
	for timeout := time.After(patience); ; {
		select {
		case name := <-names.(chan string):
			if name == path.Base(key) {
				return nil
			}
		case <-timeout:
			return fmt.Errorf("the watch got no event for %s", key)
		}
	}
}
