# The map from each promise of the protocol to its tests. TestCitedTestsExist checks that the tests exist.
promises:
  - promise: Three named members survive the loss of one; the last one refuses checks until another returns
    tests: [TestNamedMajority, TestNamedRestartOfAll]
  - promise: A new data directory does not count until it has fetched what the others hold
    tests: [TestNamedDataDirLost, TestDataDirThatWentBack, TestNamedAcceptLoss]
  - promise: The member list changes by one name at a time, and no record is missed meanwhile
    tests: [TestNamedListGrowsAndShrinks, TestTwoChanges, TestRemovedMemberIsStoppedEarly]
  - promise: Members with the same setting reach that list, whatever changes overlapped before
    tests: [TestOverlappingListChanges, TestOverlappingEditsConverge, TestStuckMembersOfEarlierReleasesConverge,
      TestSimEdits, TestOverlapsHold]
  - promise: A client without the admin token adds no more records than attacks.yaml states
    tests: [TestRecordsThatAClientCanAdd, TestRepeatedLogoutsShareTheirRecords, TestRefreshLoopLeavesCapacityForLogouts,
      TestReinstatementsLeaveCapacityForLogouts, TestReinstatementLastsOnlyIfItLiftsASuspension, TestStreamManagement,
      TestFollowersGetOneIssuersShare, TestFollowersWriteWithinBounds, TestOneIssuerTakesItsShareOnly, TestRateLimits,
      TestAnonymousRate, TestDecisionsAreRateLimited]
  - promise: While a follower says that its promise holds, no token passes there whose logout has returned
    tests: [TestSimulationOfLeases, TestNoLeaseWithoutARegistration, TestRolloutKeepsThePromiseWithoutSnapshots]
  - promise: A node that is not named is directed to follow
    tests: [TestNotNamed]
  - promise: No timeout makes a node ready once it has met a member or begun a transfer
    tests: [TestPeerMetIsNotAlone, TestReadyHoldsAll, TestNamedDataDirLost]
  - promise: Members that left occupy no slot, and a full cluster notifies joining nodes
    tests: [TestLeaversTakeNoPlace, TestFullClusterTellsJoiners]
  - promise: A mismatched key or an unreachable seed is no proof that a node is alone
    tests: [TestKeyThatDoesNotFit, TestNobodyReached]
  - promise: The staleness bound does not depend on how many members have left
    tests: [TestLeaversDoNotSlowTheLiving]
  - promise: A member that left or was removed stays unlisted after all nodes restart
    tests: [TestWhoLeftStaysGone, TestRestartRevivesNobody]
  - promise: Two processes with copies of one data directory do not stop each other for ever
    tests: [TestClonedDataDirDoesNotFlap]
  - promise: A replayed message revives no member and causes little traffic
    tests: [TestReplayOfTheDead, TestReplayedMessages, TestAnsweredOnce, TestOneMemberMakesANodeSendSoMuch]
  - promise: A closed or failed node never accepts a token, and its watches end
    tests: [TestOneTerminalState, TestWatchEndsWhereNothingWasLoaded]
  - promise: A node whose clock is in doubt answers 503 instead of judging by its clock
    tests: [TestClockInDoubt]
  - promise: Ambiguous settings are refused, and no token outlives its revocation
    tests: [TestNoNumberIsNegative, TestTokensMustNotOutliveTheirRevocation]
  - promise: Repair logs and measurements are bounded
    tests: [TestLogsOfAllStreamsAreBounded, TestMeasuredIsPruned]
  - promise: Clocks that jump together lose no revocation
    tests: [TestClocksJumpTogether, TestDiskDropsLater]
  - promise: A member that reaches no peer confirms nothing
    tests: [TestBackOutOfReach, TestNobodyIsNotAll, TestMajorityOfSeeds]
  - promise: No position is acknowledged without its base, and no entry of a version vector decreases
    tests: [TestNoAcknowledgementWithoutABase, TestVectorNeverGoesBack, TestManyForgottenMembers]
  - promise: Two members that reach each other only through a third keep their staleness bound
    tests: [TestThroughAThird]
  - promise: Two joining nodes do not catch up from each other beside a third that has data
    tests: [TestJoinersThatAreNotHeard, TestJoinersDoNotCatchUpFromEachOther]
  - promise: Every member is shown with a name
    tests: [TestNoMemberIsNameless]
  - promise: Forwarding keeps a detour open, and overload does not amplify it
    tests: [TestDetoursLast, TestDelayIsNotAmplified, TestLossIsNotAmplified]
  - promise: Open clusters that meet merge and report it, unless they have no identity yet
    tests: [TestClustersMeet, TestSplitAtTheStart]
  - promise: An administrator's removal of a member affects one node only
    tests: [TestRemovedMember]
  - promise: While one replica in memory holds a logout, the logout holds, and a total restart revives no token
    tests: [TestSimReplicas, TestReplicasKeepLogoutsUntilATotalRestart, TestLogoutsOutliveTheMemoryOfTheirReplica]
  - promise: A replica in memory starts a list, or confirms a logout alone, only if every transport proves it right
    tests: [TestNATSOutageProvesNothing, TestSilentSeedProvesNothing, TestLastReplicaDropsKilledPeers]
  - promise: A lost, emptied or replaced store revives no token, and an upgrade logs nobody out
    tests: [TestLostStoreRevivesNoLogout, TestOlderBackupRevivesNoLaterLogout, TestUpgradeGivesAnEmptyListNoStartTime]
  - promise: Two lists that meet take the earlier start time
    tests: [TestTwoListsMeet]
  - promise: Adding a store, rolling that back and restoring a backup of a list in memory revive no token
    tests: [TestRandomRollouts, TestStoreTakesTheListOverAndGivesItBack, TestBackupCarriesTheStartTime]

  # These tests show known limits.
  - promise: A witness that has recorded a second data directory under a name never counts the first again
    tests: [TestNamesakeThatWasNoted]
  - promise: A restored snapshot can go unnoticed, unless the member starts with an empty data directory
    tests: [TestSnapshotWithoutTheStep, TestSnapshotIsMovedAside]

# What bounds the memory of a node, and what happens beyond each bound.
bounds:
  - bound: wire.MaxMembers limits the named members
    beyond: The list is refused.
    tests: [TestMembersAreChecked]
  - bound: gossip.maxPeers limits the listed members
    beyond: Joining nodes are turned away.
    tests: [TestFullClusterTellsJoiners]
  - bound: gossip.maxForgotten limits the removed members in the vector
    beyond: The oldest become tombstones.
    tests: [TestManyForgottenMembers]
  - bound: gossip.maxTombstones limits the tombstones of former members
    beyond: Further ones are dropped.
    tests: [TestCrowdedOutIsCounted]
  - bound: gossip.maxDeparted limits the departed members in the vector
    beyond: Anti-entropy brings their records.
    tests: [TestCrowdedOutIsCounted]
  - bound: gossip.maxIntroduced limits the indirectly reported streams per reporter
    beyond: Further ones are ignored.
    tests: [TestCrowdedOutIsCounted]
  - bound: wire.MaxVectorEntries limits the vector entries per member
    beyond: It cannot make nodes ready.
    tests: [TestCrowdedOutIsCounted]
  - bound: wire.MaxBatchMACs limits the MACs per batch
    beyond: The batch is repeated.
    tests: [TestBatchesToMany]
  - bound: transport.maxSalts limits the cached ciphers
    beyond: The oldest is derived again.
    tests: [TestSealRemembersBoundedSalts]
  - bound: transport.maxGuarded limits the replay windows
    beyond: The stalest is dropped.
    tests: [TestGuardIsBounded]
  - bound: transport.maxDoubtful limits the windows without current timestamps
    beyond: The stalest is dropped.
    tests: [TestGuardIsBounded]
  - bound: replica.MaxWaiting limits the callers awaiting a version
    beyond: They get 503.
    tests: [TestWaitingRequestsAreBounded]
  - bound: dashboard.maxStreams limits the live dashboard pages
    beyond: They get 503.
    tests: [TestStreamsEndWithTheNodeAndAreBounded]
  - bound: gossip.maxLogs limits the records in repair logs
    beyond: Repair needs a snapshot.
    tests: [TestLogsOfAllStreamsAreBounded]
