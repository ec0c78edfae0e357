import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Election;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.election.LeaderResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.LeaseOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchEvent;

/** What programs do with jetcd, on the members whose addresses are given. Prints the name of each part that holds. */
final int PATIENCE_SECONDS = 30;

void main(String[] arguments) throws Exception {
  var urls = Arrays.stream(arguments[0].split(",")).map(address -> "http://" + address).toArray(String[]::new);
  try (var db = Client.builder().endpoints(urls).build()) {
    expect(urls.length, await(db.getClusterClient().listMember()).getMembers().size());
    keys(db.getKVClient());
    transactions(db.getKVClient());
    watches(db);
    leases(db);
    locks(db);
    elections(db);
  }
}

void keys(KV kv) throws Exception {
  for (var name : List.of("city/a", "city/b", "city/c")) {
    await(kv.put(bytes(name), bytes("café")));
  }
  var page = await(kv.get(bytes("city/"), GetOption.builder().isPrefix(true).withLimit(2).build()));
  expect(List.of(2, 3L, true), List.of(page.getKvs().size(), page.getCount(), page.isMore()));
  expect(bytes("café"), page.getKvs().get(0).getValue());
  expect(3L, await(kv.delete(bytes("city/"), DeleteOption.builder().isPrefix(true).build())).getDeleted());
  var past = GetOption.builder().withRevision(page.getHeader().getRevision()).build();
  expect(1L, await(kv.get(bytes("city/a"), past)).getCount());
  IO.println("keys");
}

void transactions(KV kv) throws Exception {
  var key = bytes("capital");
  var unchanged = new Cmp(key, Cmp.Op.EQUAL, CmpTarget.modRevision(await(kv.put(key, bytes("Paris"))).getHeader().getRevision()));
  expect(true, await(kv.txn().If(unchanged).Then(Op.put(key, bytes("Rome"), PutOption.DEFAULT)).commit()).isSucceeded());
  var late = await(kv.txn().If(unchanged).Else(Op.get(key, GetOption.DEFAULT)).commit());
  expect(false, late.isSucceeded());
  expect(bytes("Rome"), late.getGetResponses().get(0).getKvs().get(0).getValue());
  IO.println("transactions");
}

void watches(Client db) throws Exception {
  var key = bytes("counter");
  var events = putAndWatch(db, key, PutOption.DEFAULT);
  for (int i = 1; i <= 50; i++) {
    await(db.getKVClient().put(key, bytes("" + i)));
  }
  for (int i = 1; i <= 50; i++) {
    var event = next(events);
    expect(List.of(bytes("" + (i - 1)), bytes("" + i)), List.of(event.getPrevKV().getValue(), event.getKeyValue().getValue()));
  }
  IO.println("watches");
}

void leases(Client db) throws Exception {
  var leases = db.getLeaseClient();
  var key = bytes("worker");
  long lease = await(leases.grant(5)).getID();
  var events = putAndWatch(db, key, PutOption.builder().withLeaseId(lease).build());
  expect(5L, await(leases.keepAliveOnce(lease)).getTTL());
  expect(List.of(key), await(leases.timeToLive(lease, LeaseOption.builder().withAttachedKeys().build())).getKeys());
  expect(WatchEvent.EventType.DELETE, next(events).getEventType());
  IO.println("leases");
}

void locks(Client db) throws Exception {
  var locks = db.getLockClient();
  var held = await(locks.lock(bytes("hall"), grant(db)));
  long waiting = grant(db);
  var wanted = locks.lock(bytes("hall"), waiting);
  awaitTwoKeys(db, "hall/");
  expect(false, wanted.isDone());
  await(locks.unlock(held.getKey()));
  expect(waiting, await(db.getKVClient().get(await(wanted).getKey())).getKvs().get(0).getLease());
  IO.println("locks");
}

void elections(Client db) throws Exception {
  var elections = db.getElectionClient();
  var name = bytes("chair");
  var ann = await(elections.campaign(name, grant(db), bytes("ann"))).getLeader();
  var observed = new LinkedBlockingQueue<Object>();
  elections.observe(name, new Election.Listener() {
    public void onNext(LeaderResponse leader) {
      observed.add(leader.getKv().getValue());
    }

    public void onError(Throwable error) {
      observed.add(error);
    }

    public void onCompleted() {
      observed.add("the end");
    }
  });
  expect(bytes("ann"), next(observed));
  var bob = elections.campaign(name, grant(db), bytes("bob"));
  awaitTwoKeys(db, "chair/");
  await(elections.proclaim(ann, bytes("ann again")));
  expect(bytes("ann again"), next(observed));
  expect(false, bob.isDone());
  await(elections.resign(ann));
  await(bob);
  expect(bytes("bob"), next(observed));
  expect(bytes("bob"), await(elections.leader(name)).getKv().getValue());
  IO.println("elections");
}

/** Puts "0", and returns the events of the key from then on. */
BlockingQueue<WatchEvent> putAndWatch(Client db, ByteSequence key, PutOption option) throws Exception {
  long revision = await(db.getKVClient().put(key, bytes("0"), option)).getHeader().getRevision();
  var events = new LinkedBlockingQueue<WatchEvent>();
  var fromNext = WatchOption.builder().withRevision(revision + 1).withPrevKV(true).build();
  db.getWatchClient().watch(key, fromNext, response -> events.addAll(response.getEvents()));
  return events;
}

/** Waits until a second caller stands in line. */
void awaitTwoKeys(Client db, String prefix) throws Exception {
  while (await(db.getKVClient().get(bytes(prefix), GetOption.builder().isPrefix(true).build())).getCount() < 2) {
    Thread.sleep(10);
  }
}

long grant(Client db) throws Exception {
  return await(db.getLeaseClient().grant(300)).getID();
}

ByteSequence bytes(String text) {
  return ByteSequence.from(text, UTF_8);
}

<T> T await(Future<T> future) throws Exception {
  return future.get(PATIENCE_SECONDS, SECONDS);
}

<T> T next(BlockingQueue<T> queue) throws Exception {
  return Objects.requireNonNull(queue.poll(PATIENCE_SECONDS, SECONDS), "nothing arrived");
}

void expect(Object expected, Object actual) {
  if (!expected.equals(actual)) {
    throw new AssertionError("expected " + expected + ", but got " + actual);
  }
}
