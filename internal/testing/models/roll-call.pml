/* This is a model of the default rule for a replica that cannot read the database: it answers checks only while the
 * roll call succeeds. Change the model before you change the rule. ".ci/step spin_models" checks it.
 *
 * The model has three replicas, a script and one logout. In each tick, any replica may lose or regain the database,
 * change sides of a partition, start, stop or be killed. L ticks stand for the 10 s. A replica that still
 * loads the list has not started. A read shows which replicas have been killed, as it does if each has a successor at
 * its address. Without one, the real roll call also waits for the killed replica, and so only refuses more.
 *
 * The property is that no replica accepts the token more than L ticks after the logout, apart from the exception in
 * docs/library/guarantees.md: the replica does not know the author, and no replica that it knows has kept reading.
 * These options change the model:
 *
 *   -DSTRANGERS    lets a script or a new replica write the logout
 *   -DNOEXCEPTION  drops the exception from the property
 *   -DRULE=n       chooses one of the rules below
 */
#define AUTO            0 /* This is the default. */
#define SERVE           1 /* A replica always answers. */
#define MAJORITY        2 /* The answers of a majority suffice. */
#define FORGETS_SILENT  3 /* Silent replicas are ignored. */
#define EXCUSES_ANY     4 /* A clean stop is excused however old the last answer is. */
#define IGNORES_READING 5 /* An answer counts however long the peer went on reading. */
#define REJECT          6 /* There is no roll call. */
#define TRUSTS_ADDRESS  7 /* Replica 0 takes replica 1 for its predecessor, although that one runs. */
#ifndef RULE
#define RULE AUTO
#endif

#define N 3
#define L 1
#define OLD (L + 1)
#define SCRIPT N
#define inc(t) t = (t < OLD -> t + 1 : OLD)
#define P(i, j) ((i) * N + (j))
#define each(k) for (k : 0 .. N - 1)

mtype = { OFF, UP, DEAD, LEFT };
mtype is[N];
bool db[N], side[N];     /* In this tick, the replica reads the database, and is on this side of a partition. */
byte read[N], roll[N];   /* These are the ages of the replica's latest read, and of its latest roll call. */
byte streak[N];          /* The replica has read in this many ticks in a row. */
bool has[N];             /* The replica holds the logout. */

/* Entry P(i, j) of these arrays is what replica i knows about replica j. */
bool knows[N * N];
byte heard[N * N];       /* This is the age of j's latest answer. */
bool later[N * N];       /* Replica j went on reading while i was stale. */
bool excused[N * N];

bool confirmed;          /* The logout has got 200. */
byte author, age;        /* These describe the logout. */
bool stranger[N];        /* The replica does not know the author. Only the property reads this. */
bool witness[N];         /* A replica that it knows has kept reading. Only the property reads this. */

byte i, j, silent, all, worst; /* These are 0 between ticks. */

/* chooseFaults decides what happens to replica i in this tick. */
inline chooseFaults() {
  if
  :: is[i] == UP -> if :: is[i] = DEAD :: is[i] = LEFT :: skip fi
#ifdef STRANGERS
  :: is[i] == OFF -> is[i] = UP; db[i] = true
#endif
  :: is[i] != UP
  fi;
  if :: is[i] == UP -> db[i] = true :: skip fi;
  if :: i > 0 && is[i] != OFF -> side[i] = true :: skip fi
}

/* resetPeers makes replica i forget all answers. It then knows the running replicas, if it runs itself. */
inline resetPeers() {
  each(j) {
    knows[P(i, j)] = i != j && is[i] == UP && is[j] == UP && !(RULE == TRUSTS_ADDRESS && i == 0 && j == 1);
    heard[P(i, j)] = 0; later[P(i, j)] = false; excused[P(i, j)] = false
  }
}

/* ask lets replica i ask replica j, and counts the outcome. An answer brings the logouts that j has written. */
inline ask() {
  inc(heard[P(i, j)]);
  if :: db[j] && read[i] > L -> later[P(i, j)] = true :: else fi;
  if :: streak[j] > L && read[i] > L -> witness[i] = true :: else fi;

  if
  :: side[i] == side[j] && is[j] == UP && !db[j] && (!later[P(i, j)] || RULE == IGNORES_READING) ->
     heard[P(i, j)] = 0; has[i] = has[i] || confirmed && author == j
  :: side[i] == side[j] && is[j] == LEFT && (heard[P(i, j)] <= L || RULE == EXCUSES_ANY) ->
     excused[P(i, j)] = true; has[i] = has[i] || confirmed && author == j
  :: else
  fi;

  if
  :: !excused[P(i, j)] ->
     all++;
     if
     :: heard[P(i, j)] > L -> silent++
     :: heard[P(i, j)] <= L && heard[P(i, j)] > worst -> worst = heard[P(i, j)]
     :: else
     fi
  :: else
  fi
}

inline callRoll() {
  silent = 0; all = 1; worst = 0;
  each(j) { if :: knows[P(i, j)] -> ask() :: else fi };
  if
  :: RULE != REJECT && (silent == 0 || RULE == MAJORITY && 2 * silent < all || RULE == FORGETS_SILENT) ->
     roll[i] = worst
  :: else
  fi
}

inline checkProperty() {
  if
  :: is[i] == UP && confirmed && age > L && !has[i] && (RULE == SERVE || read[i] <= L || roll[i] <= L) ->
#ifdef NOEXCEPTION
     assert(false)
#else
     assert(stranger[i] && !witness[i])
#endif
  :: else
  fi
}

active proctype world() {
  atomic {
    is[0] = UP;
    if :: is[1] = UP :: is[1] = OFF fi;
    if :: is[1] == UP -> is[2] = UP :: is[2] = OFF fi;
    each(i) { resetPeers() }
  }
end:
  do
  :: atomic {
    each(i) { chooseFaults() };
    skip;
    d_step {
      if :: confirmed -> inc(age) :: else fi;
      each(i) {
        if :: db[i] -> read[i] = 0; inc(streak[i]) :: else -> inc(read[i]); streak[i] = 0 fi;
        inc(roll[i])
      };
      each(i) {
        if
        :: is[i] != UP -> read[i] = 0; roll[i] = 0; stranger[i] = false; witness[i] = false; resetPeers()
        :: db[i] -> has[i] = confirmed; witness[i] = false; roll[i] = OLD; resetPeers()
        :: else -> callRoll()
        fi
      };
      each(i) { checkProperty() };
      skip
    };

    /* The logout may happen now. Gossip never delivers it, which is the worst case. */
    if
    :: !confirmed ->
       if
       :: db[0] -> author = 0
       :: db[1] -> author = 1
       :: db[2] -> author = 2
#ifdef STRANGERS
       :: author = SCRIPT
#endif
       :: else -> goto none
       fi;
       confirmed = true;
       d_step {
         each(i) { has[i] = i == author; stranger[i] = is[i] == UP && (author == SCRIPT || !knows[P(i, author)]) };
         skip
       }
    :: skip
    fi;
none:
    skip;
    d_step { each(i) { db[i] = false; side[i] = false }; i = 0; j = 0; silent = 0; all = 0; worst = 0 }
  }
  od
}
