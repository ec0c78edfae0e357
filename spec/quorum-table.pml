/* Prints the model's verdicts on every set, in every configuration of up to five voters. A test compares them with the code's. */
#include "configuration.pml"

init {
  short members, breaker, set, c;
  for (members : 1 .. 31) {
    for (breaker : 0 .. 4) {
      c = configurationOf(1, 1, breaker, members);
      for (set : 0 .. 31) {
        if
        :: has(members, breaker) ->
          printf("%d %d %d %d %d %d\n", members, breaker, set, isQuorum(c, set), isMajority(c, set), isQuorumAbove(3, c, set))
        :: else
        fi
      }
    }
  }
}
