/*
 * Synod's agreement with changing voters, for the model checker Spin. The steps have the names of their functions in src/paxos.
 * Begin with `replica` at the end. docs/internals/model.md says why these steps cover every order of messages.
 *
 * spec/check.sh sets these:
 *   SERVERS    the members at the start
 *   OBSERVERS  1 if the last of them has no vote yet, else 0
 *   BALLOTS    how many ballots may be drawn, up to 5
 *   SLOTS      the length of the log
 *   WINDOW     how many slots a coordinator may have open
 *   CHANGES    the last slot in which a change of the configuration may be proposed
 *   CRASHES    1 if servers may crash, as often as they like, else 0
 *   LOSSES     1 if a disk may be lost, else 0
 *   SYNCED     1 if a coordinator may send synced Proposes, by which followers decide, else 0
 *   QUORUM     the policy of all servers
 *   MIN_VOTERS their min_voters: ties are broken only among more voters than this
 *   MISTAKE    a rule to break
 *   TOUR       1 to search for one run in which the voters go from three to one and back
 */
#include "configuration.pml"

#define shrinking 1
#define majority 2

#define none 0
#define live_majority 1      /* a quorum is a majority of the voters that answer a Ping */
#define unsettled 2          /* a change may begin before the last one is settled */
#define ballot_goes_on 3     /* a ballot outlives its configuration */
#define any_half 4           /* half of the voters are a quorum, with or without the tie-break */
#define same_id 5            /* an empty disk votes under the id of the lost one */
#define mixed_promise 6      /* parts of two Promises count as one */
#define ballot_reused 7      /* a ballot is used before it is on disk, and drawn again after a crash */
#define old_voters_decide 8  /* a configuration entry needs no quorum of its new voters */
#define lone_tie_break 9     /* the tie-break counts even at min_voters */
#define synced_early 10      /* a Propose says that its sender has accepted it, before that is on disk */
#define any_pair 11          /* a follower decides with the coordinator, however many voters there are */
#define read_at_decided 12   /* a read waits only for the slots that the coordinator knows to be decided */
#define decision_in_memory 13  /* a follower's own decision is not on its disk */

/* ---- State ------------------------------------------------------------------------------------------------------- */

#define REPLICAS (SERVERS + LOSSES)
#define NEW_ID SERVERS
#define FOUNDERS (only(SERVERS - OBSERVERS) - 1)

/* A batch is a number: a configuration, a no-op, or commands. Each ballot has other commands, named by its number. */
#define NOOP 255
#define isConfiguration(batch) (epoch(batch) > 0)
#define configurationAfter(c, batch) (epoch(batch) == epoch(c) + 1 -> (batch) : (c))

/* Slots and ballots count from 1, and 0 stands for none. */
#define at(slot) [(slot) - 1]

#define FOLLOWER 0
#define CANDIDATE 1
#define COORDINATOR 2

typedef Replica {
  /* On disk. */
  short accepted[SLOTS];
  byte acceptedAt[SLOTS];
  byte promised;            /* of a candidate or coordinator: its own ballot */
  byte hint;                /* the durable decided slot */

  /* In memory, for one ballot. */
  short best[SLOTS];        /* of all that the Promises report, the batch of the highest ballot */
  byte bestAt[SLOTS];
  byte acks[SLOTS];
  unsigned promises : 5;
  unsigned role : 2;
  unsigned decided : 4;
  unsigned recovered : 4;
  unsigned nextSlot : 4;
  unsigned silent : 5       /* the voters that answer no Ping; only live_majority looks at them */
}
Replica replicas[REPLICAS];
#define me (REPLICAS - 1 - _pid)   /* Spin tries its last process first */
#define my replicas[me]

/* Every Propose stays in the network for ever. Its recipients may get it at any time, again, or never. */
short network[BALLOTS * SLOTS];
#define proposed(ballot, slot) network[((ballot) - 1) * SLOTS + (slot) - 1]
byte recipients[BALLOTS];

/* The highest slot of each ballot's synced Proposes, and their sender. */
byte syncedLast[BALLOTS];
byte syncedBy[BALLOTS];

byte drawn;                 /* the set of ballots that have an owner */
byte lost;                  /* the set of replicas whose disk is lost */

/* The first decision of each slot. While agreement holds, the decided slots of each replica are a prefix of these. */
byte lastDecided;
short decision[SLOTS];
byte decidedIn[SLOTS];
short configurations[SLOTS + 1] = configurationOf(1, 0, 0, FOUNDERS);   /* after so many slots */
#define newest configurations[lastDecided]
#define current configurations[my.decided]

/* A new disk takes its id from a decided configuration. */
#define isUp (me == NEW_ID -> joined(newest) : !has(lost, me) || MISTAKE == same_id)

/* The free choices of one step, and its scratch. */
byte x, y;
hidden short i, j, set, entry;

#define choose(isFit) if :: isFit(0) -> x = 0 :: isFit(1) -> x = 1 :: isFit(2) -> x = 2 \
                         :: isFit(3) -> x = 3 :: isFit(4) -> x = 4 fi
#define setOf(isFit) (isFit(0) | isFit(1) << 1 | isFit(2) << 2 | isFit(3) << 3 | isFit(4) << 4)
#define chooseSlot(first, last) y = first; do :: y < last -> y++ :: break od; skip
#define when(condition) if :: !(condition) :: else ->
#define done fi

#if MISTAKE == live_majority
#define hasQuorum(c, set) isMajority((c) & ~my.silent, set)
#elif MISTAKE == any_half
#define hasQuorum(c, set) (2 * count((set) & voters(c)) >= count(voters(c)))
#elif QUORUM == majority
#define hasQuorum(c, set) isMajority(c, set)
#elif MISTAKE == lone_tie_break
#define hasQuorum(c, set) isQuorum(c, set)
#else
#define hasQuorum(c, set) isQuorumAbove(MIN_VOTERS, c, set)
#endif

/* ---- Properties -------------------------------------------------------------------------------------------------- */

hidden byte agreement, claim, durability, twoDisks, reads, tourIsOpen;

/* No slot gets two values. */
inline checkAgreement(slot, batch) {
  agreement = slot > lastDecided || decision at(slot) == batch;
  assert(agreement)
}

/* PROTOCOL 4.4: no higher ballot proposes another value in a decided slot. This fails some steps before agreement does. */
inline checkClaim() {
  for (i : 1 .. lastDecided) {
    for (j : decidedIn at(i) + 1 .. BALLOTS) {
      claim = proposed(j, i) == 0 || proposed(j, i) == decision at(i);
      assert(claim)
    }
  }
}

/* `set` becomes the replicas that have never had the value of decided slot i on disk. */
inline findLacking() {
  set = 0;
  for (j : 0 .. REPLICAS - 1) {
    set = set | ((replicas[j].hint < i && replicas[j].accepted at(i) != decision at(i)) << j)
  }
  set = set & ~lost
}

/* Whichever minority of the voters' disks is lost, each decided value is on one of the others. */
inline checkDurability() {
  for (i : 1 .. lastDecided) {
    findLacking();
    durability = !isMajority(newest, set);
    assert(durability)
  }
}

/* A value that several voters had to decide has reached two disks. */
inline checkTwoDisks() {
  for (i : 1 .. lastDecided) {
    findLacking();
    twoDisks = count(voters(configurations[i - 1])) == 1 || REPLICAS - count(set) >= 2;
    assert(twoDisks)
  }
}

/*
 * PROTOCOL 3.1: a read that arrives now sees every decided slot. Promises and hints only rise, so a round that begins now finds no
 * more support, and no lower hints. The read waits for the synced Proposes or, if all voters answer, for their decided slots.
 */
#define supportsReader(n) (n < REPLICAS && replicas[n % REPLICAS].promised <= reader.promised && !has(lost, n))
#define knowsAll(n) (n < REPLICAS && replicas[n % REPLICAS].hint >= lastDecided)
#define reader replicas[i]
inline checkReads() {
  for (i : 0 .. REPLICAS - 1) {
    set = setOf(supportsReader);
    entry = configurations[reader.decided];
    when(reader.role == COORDINATOR && reader.decided >= reader.recovered && reader.decided < lastDecided && hasQuorum(entry, set))
      reads = syncedLast at(reader.promised) >= lastDecided && MISTAKE != read_at_decided;
      assert(reads);
      reads = (voters(entry) & ~set) != 0 || (voters(entry) & setOf(knowsAll)) != 0;
      assert(reads)
    done
  }
}

/* The tour alternates commands and changes under one coordinator, so that 3, 2, 1, 2 and 3 voters each decide commands. */
#define isOnTour(slot, batch) (slot % 2 == 1 -> !isConfiguration(batch) : \
  isConfiguration(batch) && tieBreak(batch) == 0 && count(voters(batch)) == (slot == 4 -> 1 : (slot == 8 -> 3 : 2)))

inline check() {
  when(MISTAKE == none) checkClaim() done;
  when(QUORUM == majority) checkDurability() done;
  when(MIN_VOTERS > 1) checkTwoDisks() done;
  when(SYNCED && (MISTAKE == none || MISTAKE >= read_at_decided)) checkReads() done;
  tourIsOpen = !TOUR || lastDecided < SLOTS;
  assert(tourIsOpen)
}

inline printBatch(batch) {
  if
  :: isConfiguration(batch) ->
    printf("configuration %d:", epoch(batch));
    for (j : 0 .. REPLICAS - 1) {
      when(has(batch, j)) printf(" n%d", j + 1) done;
      when(tieBreak(batch) == j) printf("*") done
    }
    printf("\n")
  :: batch == NOOP -> printf("no-op\n")
  :: else -> printf("\"%c\"\n", 'a' + batch - 1)
  fi
}

inline raiseHint() {
  my.hint++; my.accepted at(my.hint) = 0; my.acceptedAt at(my.hint) = 0
}

/* ---- Phase 1 (safety/candidate.ts, safety/acceptor.ts) ----------------------------------------------------------- */

inline forgetPromises(candidate) {
  for (i : 1 .. SLOTS) { candidate.best at(i) = 0; candidate.bestAt at(i) = 0 }
  candidate.promises = 0
}

inline stepDown(one) {
  forgetPromises(one);
  for (i : 1 .. SLOTS) { one.acks at(i) = 0 }
  one.role = FOLLOWER; one.decided = 0; one.recovered = 0; one.nextSlot = 0; one.silent = 0
}

/* Our Promise leaves out our decided slots, so the candidate will have to catch up on them. */
inline onPromise(candidate) {
  candidate.promises = candidate.promises | only(me);
  when(my.hint > candidate.decided) candidate.decided = my.hint done;
  when(MISTAKE == mixed_promise && my.role == FOLLOWER) my.hint = lastDecided done;
  for (i : my.hint + 1 .. SLOTS) {
    when(my.acceptedAt at(i) > candidate.bestAt at(i))
      candidate.best at(i) = my.accepted at(i);
      candidate.bestAt at(i) = my.acceptedAt at(i)
    done
  }
  skip
}

/* Founders are alike, but for one that breaks ties among an even number. So they are numbered in the order of their lowest ballots. */
#define isInOrder(n) (me <= n + (SERVERS % 2 == 0) || me == NEW_ID || OBSERVERS > 0)

/* A new ballot need only be above our own promise: a restart forgets all other rounds that we have seen. */
#define mayDraw(n) (isUp && n < BALLOTS && n >= my.promised && !has(drawn, n + 1) && isInOrder(n) && \
                    (!TOUR || me == 0 && my.role == FOLLOWER && n == my.promised))
inline startCandidacy(ballot) {
  stepDown(my);
  printf("n%d draws ballot %d\n", me + 1, ballot);
  drawn = drawn | only(ballot);
  my.promised = ballot;
  my.role = CANDIDATE;
  onPromise(my)
}

#define peer(n) replicas[n % REPLICAS]
#define mayPromise(n) (isUp && n < REPLICAS && peer(n).role == CANDIDATE && peer(n).promised >= my.promised && \
                       !has(peer(n).promises, me))
inline onPrepare(n) {
  stepDown(my);
  my.promised = peer(n).promised;
  printf("n%d promises ballot %d\n", me + 1, my.promised);
  onPromise(peer(n))
}

/* ---- Phase 2 (safety/proposer.ts, safety/acceptor.ts, safety/tally.ts) ------------------------------------------- */

#define isOpen (my.nextSlot > my.decided + 1)
#define oldest proposed(my.promised, my.decided + 1)
#define isClosed (isOpen && isConfiguration(proposed(my.promised, my.nextSlot - 1)))
#define canPropose (my.role == COORDINATOR && my.nextSlot <= SLOTS && my.nextSlot <= my.decided + WINDOW && !isClosed)

/* The Propose leaves before our own acceptance is on disk. */
inline propose(batch) {
  when(!TOUR || isOnTour(my.nextSlot, batch))
    printf("n%d proposes in slot %d: ", me + 1, my.nextSlot); printBatch(batch);
    proposed(my.promised, my.nextSlot) = batch;
    recipients at(my.promised) = voters(current) | voters(configurationAfter(current, batch));   /* otherAcceptors */
    my.nextSlot++
  done
}

/* The candidate has caught up to `known`, and keeps its ballot even if the configuration has changed on the way. */
inline concludePhase1(known) {
  when(has(voters(configurations[known]), me) && hasQuorum(configurations[known], my.promises))
    printf("n%d coordinates ballot %d from slot %d\n", me + 1, my.promised, known + 1);
    my.role = COORDINATOR;
    my.decided = known;
    my.nextSlot = known + 1;
    for (i : known + 1 .. SLOTS) { when(my.bestAt at(i) > 0) my.recovered = i done }
    do  /* valuesToPropose */
    :: my.nextSlot <= my.recovered && !isClosed ->
      entry = (my.bestAt at(my.nextSlot) > 0 -> my.best at(my.nextSlot) : NOOP);
      propose(entry)
    :: else -> break
    od;
    forgetPromises(my)
  done
}

/* Also the sync of a coordinator's own acceptance. The Accepted counts if the ballot is still under way. */
#define mayAccept(n) (isUp && n < BALLOTS && n + 1 >= my.promised && has(recipients[n % BALLOTS], me))
inline onPropose(ballot, slot) {
  when(proposed(ballot, slot) != 0 && slot > my.hint)
    when(ballot > my.promised) stepDown(my) done;
    printf("n%d accepts slot %d in ballot %d\n", me + 1, slot, ballot);
    my.promised = ballot;
    my.accepted at(slot) = proposed(ballot, slot);
    my.acceptedAt at(slot) = ballot;
    for (i : 0 .. REPLICAS - 1) {
      when(replicas[i].promised == ballot && replicas[i].decided < slot && slot < replicas[i].nextSlot)
        replicas[i].acks at(slot) = replicas[i].acks at(slot) | only(me)
      done
    }
  done
}

/* A configuration entry ends its ballot, whether it takes effect or not (passBallotOn). */
inline advance() {
  my.decided++;
  my.acks at(my.decided) = 0;
  when(isConfiguration(decision at(my.decided)) && (MISTAKE != ballot_goes_on || my.decided < my.recovered)) stepDown(my) done
}

/* Whoever has trimmed a slot answers any Propose for it, and stores nothing. The mistakes do without that, for plainer runs. */
#define mayHaveTrimmed(n) (my.decided < lastDecided && MISTAKE == none && peer(n).promised <= my.promised && !has(lost, n))
#define tally (my.acks at(my.decided + 1) | setOf(mayHaveTrimmed))
#define mayDecide(acks) (hasQuorum(current, acks) && (!isConfiguration(entry) || \
                         MISTAKE == old_voters_decide || isQuorum(configurationAfter(current, entry), acks)))
inline decide(slot) {
  printf("n%d decides slot %d: ", me + 1, slot); printBatch(entry);
  checkAgreement(slot, entry);
  when(slot > lastDecided)
    lastDecided++;
    decision at(lastDecided) = entry;
    decidedIn at(lastDecided) = my.promised;
    newest = configurationAfter(configurations[lastDecided - 1], entry)
  done
}
inline decideAccepted() {
  entry = oldest;
  set = tally;
  when(mayDecide(set)) decide(my.decided + 1); advance() done
}

/* A coordinator that learns a slot from a peer goes on only if that slot holds its own proposal. */
#define mayLearn (isOpen && my.decided < lastDecided && oldest == decision at(my.decided + 1))
inline adoptLearned() {
  printf("n%d learns slot %d\n", me + 1, my.decided + 1);
  advance()
}

/* ---- Followers decide (safety/proposer.ts, safety/learner.ts) ---------------------------------------------------- */

/* The Propose of an open slot says that we have accepted it, and all open slots before it. No configuration entry is sent so. */
inline proposeSynced(slot) {
  set = only(me);
  for (i : my.decided + 1 .. slot) { set = set & my.acks at(i) }
  when(slot > syncedLast at(my.promised) && !isConfiguration(proposed(my.promised, slot)) && (set != 0 || MISTAKE == synced_early))
    printf("n%d says that it has accepted slot %d\n", me + 1, slot);
    syncedLast at(my.promised) = slot;
    syncedBy at(my.promised) = only(me)
  done
}

/* We know the slots before this one, and they hold what the ballot proposed: the chains agree. The decision is synced, and then known. */
#define mayDecideAlone (SYNCED && isUp && my.role == FOLLOWER && my.promised > 0 && my.hint < syncedLast at(my.promised))
inline noteChosen(slot) {
  entry = my.accepted at(slot);
  set = (slot <= syncedLast at(my.promised) && slot <= lastDecided + 1 && my.acceptedAt at(slot) == my.promised -> only(me) : 0);
  for (i : 1 .. slot - 1) { when(proposed(my.promised, i) != 0 && proposed(my.promised, i) != decision at(i)) set = 0 done }
  when(set != 0 && (isMajority(configurations[slot - 1], set | syncedBy at(my.promised)) || MISTAKE == any_pair))
    decide(slot);
    do
    :: my.hint < slot && MISTAKE != decision_in_memory -> raiseHint()
    :: else -> break
    od
  done
}

/* ---- Faults ------------------------------------------------------------------------------------------------------ */

/* A crash loses what is in memory. A record that is not synced yet is a step that has not been taken. */
bit isReused;
inline crash() {
  printf("n%d restarts\n", me + 1);
  stepDown(my);
  when(MISTAKE == ballot_reused && !isReused && my.acceptedAt at(1) == 0) isReused = true; startCandidacy(my.promised) done
}

/* The hint stays, because it stands for a SettleAck that may still arrive. */
#define mayLose(n) (LOSSES > 0 && n < SERVERS && n != me && (lost == 0 || has(lost, n)))
inline loseDisk(n) {
  when(lost == 0)
    printf("n%d loses its disk\n", n + 1);
    stepDown(replicas[n]);
    for (i : 1 .. SLOTS) { replicas[n].accepted at(i) = 0; replicas[n].acceptedAt at(i) = 0 }
    replicas[n].promised = 0;
    lost = only(n)
  done
}

/* ---- Changes (membership/settling.ts, membership/change.ts) ------------------------------------------------------ */

/* We learn the log up to the next change, and sync it. Then our SettleAck leaves. */
#define mayAcknowledge (isUp && MISTAKE != unsettled && \
  epoch(configurations[my.hint]) < epoch(configurations[(lastDecided >= CHANGES -> CHANGES - 1 : lastDecided)]))
inline acknowledgeEntry() {
  entry = configurations[my.hint];
  do
  :: configurations[my.hint] == entry -> raiseHint()
  :: else -> break
  od;
  printf("n%d has slot %d decided on disk\n", me + 1, my.hint)
}

#define hasAcknowledged(n) (epoch(configurations[peer(n).hint]) >= epoch(current))
#define isSettled hasQuorum(current, setOf(hasAcknowledged))
#define mayChange (canPropose && my.nextSlot <= CHANGES && my.decided >= my.recovered && (MISTAKE == unsettled || isSettled))

#define isVoter(n) has(voters(current), n)
#define isObserver(n) (!isVoter(n) && (n < SERVERS -> !(has(lost, n) && joined(current)) : n == NEW_ID && joined(current)))
#define isHeir(n) (isVoter(n) && n != me)
#define mayBreakTies(n) (n == me || isVoter(n) && count(voters(current)) % 2 == 0)   /* an odd number has no ties */
#define mayJoin(n) (mayLose(n) && !joined(current))
inline proposeChange(hasJoined, breaker, members) {
  d_step { entry = configurationOf(epoch(current) + 1, hasJoined, breaker, members); propose(entry); skip }
}

/* Who asks for a change, and why, is a free choice. Entries that change only the roster look like a move of the tie-break. */
inline applyChange() {
  if
  :: choose(mayJoin);     /* join; until now, a lost disk could not be told from a server that takes no step */
    d_step { loseDisk(x); skip }
    proposeChange(1, me, voters(current))
  :: choose(isObserver);  /* promote; the new id takes the vote of the lost one */
    proposeChange(joined(current), me, (voters(current) | only(x)) & ~(x != NEW_ID -> 0 : lost))
  :: choose(mayBreakTies);  /* moveTieBreak */
    proposeChange(joined(current), x, voters(current))
  :: choose(isHeir);      /* suspend, remove */
    proposeChange(joined(current), me, voters(current) & ~only(x))
  :: choose(isHeir);      /* remove, of the coordinator itself */
    proposeChange(joined(current), x, voters(current) & ~only(me))
  fi
}

/* ---- One replica: at any moment it takes any step that is possible ----------------------------------------------- */

active [REPLICAS] proctype replica() {
end:
  do
  :: atomic {
      if
      :: d_step { isOpen -> decideAccepted(); skip }
      :: d_step { mayLearn -> adoptLearned(); skip }
      :: choose(mayAccept); chooseSlot(1, SLOTS); d_step { onPropose(x + 1, y); skip }
      :: d_step { canPropose -> propose(my.promised); skip }
      :: SYNCED && isOpen -> chooseSlot(my.decided + 1, my.nextSlot - 1); d_step { proposeSynced(y); skip }
      :: mayDecideAlone -> chooseSlot(my.hint + 1, SLOTS); d_step { noteChosen(y); skip }
      :: mayChange -> applyChange()
      :: d_step { mayAcknowledge -> acknowledgeEntry() }
      :: my.role == CANDIDATE -> chooseSlot(my.decided, lastDecided); d_step { concludePhase1(y); skip }
      :: choose(mayPromise); d_step { onPrepare(x) }
      :: choose(mayDraw); d_step { startCandidacy(x + 1) }
      :: d_step { CRASHES && my.role != FOLLOWER -> crash(); skip }
#if MISTAKE == same_id
      :: choose(mayLose); d_step { loseDisk(x); skip }
#elif MISTAKE == live_majority
#define mayMiss(n) (my.role == CANDIDATE && isHeir(n))
      :: choose(mayMiss); printf("n%d hears no Pong of n%d\n", me + 1, x + 1); my.silent = my.silent | only(x)
#endif
      fi;
      d_step { x = 0; y = 0; check() }
    }
  od
}
