package proc

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// CPU returns the processor time that the processes and their children have used. A process that has ended does not
// count.
func CPU(ids ...int) (total time.Duration, err error) {
	for _, id := range ids {
		all, err := children(id)
		if err != nil {
			return 0, err
		}
		for _, one := range append(all, id) {
			d, err := OwnCPU(one)
			if err != nil {
				return 0, err
			}
			total += d
		}
	}
	return total, nil
}

// OwnCPU is like CPU for one process, without its children. The file schedstat of each thread begins with that
// thread's nanoseconds on a processor.
func OwnCPU(id int) (total time.Duration, err error) {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", id))
	if err != nil {
		return 0, err
	}
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			continue // the thread has ended
		}
		first, _, _ := strings.Cut(string(b), " ")
		ns, err := strconv.ParseInt(first, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", f, err)
		}
		total += time.Duration(ns)
	}
	return total, nil
}

// children returns the processes that id has started. Not every kernel lists them in one file, so children reads the
// parent of every process.
func children(id int) (ids []int, err error) {
	files, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			continue // it has ended
		}
		// After the name, which may hold anything, come the state and the parent.
		_, rest, _ := strings.Cut(string(b[max(0, strings.LastIndex(string(b), ")")):]), " ")
		fields := strings.Fields(rest)
		if len(fields) < 2 || fields[1] != strconv.Itoa(id) {
			continue
		}
		if child, err := strconv.Atoi(filepath.Base(filepath.Dir(f))); err == nil {
			ids = append(ids, child)
		}
	}
	return ids, nil
}
