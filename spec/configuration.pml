/*
 * Configurations and their quorums, as in src/paxos/terms/configuration.ts.
 * Replicas are numbered from 0 to 4, and a set of them is a bit mask.
 */
#define only(replica) (1 << (replica))
#define has(set, replica) (((set) >> (replica)) & 1)
#define count(set) (has(set, 0) + has(set, 1) + has(set, 2) + has(set, 3) + has(set, 4))

/* A configuration is packed into one number. Of the roster it keeps one bit: whether the new disk has joined. */
#define configurationOf(epoch, joined, tieBreak, voters) (((epoch) << 9) | ((joined) << 8) | ((tieBreak) << 5) | (voters))
#define epoch(c) ((c) >> 9)
#define joined(c) (((c) >> 8) & 1)
#define tieBreak(c) (((c) >> 5) & 7)
#define voters(c) ((c) & 31)

#define isMajority(c, set) (2 * count((set) & voters(c)) > count(voters(c)))

/* A voter weighs 2, and the one that breaks ties 3. */
#define isQuorum(c, set) (2 * (2 * count((set) & voters(c)) + has(set, tieBreak(c))) > 2 * count(voters(c)) + 1)

/* A server under shrinking breaks ties only among more than min_voters (src/base/shrinking.ts). */
#define isQuorumAbove(minVoters, c, set) (count(voters(c)) > (minVoters) -> isQuorum(c, set) : isMajority(c, set))
