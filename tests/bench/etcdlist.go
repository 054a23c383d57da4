// etcdlist lists a prefix in pages, as kube-apiserver does, and prints one line of JSON with the time
// of each round. All pages of a round have the revision of its first page.
//
//	GO111MODULE=off GOPATH=/usr/share/gocode go build -o etcdlist etcdlist.go
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const prefix = "/registry/pods/"

var (
	endpoint = flag.String("endpoint", "127.0.0.1:2379", "the server")
	keys     = flag.Int("keys", 50000, "number of keys")
	dirs     = flag.Int("dirs", 1, "number of directories that the keys are in")
	vsize    = flag.Int("vsize", 256, "bytes of each value")
	page     = flag.Int64("page", 500, "keys of each page; 0: one answer")
	rounds   = flag.Int("rounds", 3, "number of lists")
	preload  = flag.Bool("preload", true, "put the keys first")
	writes   = flag.Bool("writes", false, "overwrite random keys during the lists")
	pids     = flag.String("pids", "", "server processes, separated by commas, for their processor time")
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcdlist:", err)
		os.Exit(1)
	}
}

func serverCPUMs() (ms float64) {
	for _, pid := range strings.FieldsFunc(*pids, func(r rune) bool { return r == ',' }) {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		check(err)
		fields := strings.Fields(string(stat[strings.LastIndex(string(stat), ")")+2:]))
		for _, field := range fields[11:13] { // utime and stime, in ticks of 10 ms
			ticks, err := strconv.ParseFloat(field, 64)
			check(err)
			ms += ticks * 10
		}
	}
	return ms
}

func putOp(i int) clientv3.Op {
	value := make([]byte, *vsize)
	rand.Read(value)
	return clientv3.OpPut(fmt.Sprintf("%sns-%05d/pod-%08d", prefix, i%*dirs, i), string(value))
}

// putKeys creates the keys in random order, in transactions of at most 100 keys and about 1 MB.
func putKeys(c *clientv3.Client) {
	var ops []clientv3.Op
	for done, i := range rand.Perm(*keys) {
		ops = append(ops, putOp(i))
		if len(ops) == 100 || (len(ops)+1)**vsize > 1000000 || done+1 == *keys {
			_, err := c.Txn(context.Background()).Then(ops...).Commit()
			check(err)
			ops = nil
		}
	}
}

func listKeys(c *clientv3.Client) {
	from, last, revision, seen := prefix, "", int64(0), 0
	for more := true; more; from = last + "\x00" {
		r, err := c.Get(context.Background(), from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)),
			clientv3.WithLimit(*page), clientv3.WithRev(revision))
		check(err)
		if r.Count != int64(*keys-seen) {
			check(fmt.Errorf("count is %d after %d of %d keys", r.Count, seen, *keys))
		}
		if revision == 0 {
			revision = r.Header.Revision
		}
		for _, kv := range r.Kvs {
			if string(kv.Key) <= last || kv.ModRevision > revision || len(kv.Value) != *vsize {
				check(fmt.Errorf("wrong order, revision or value of %q", kv.Key))
			}
			last = string(kv.Key)
		}
		seen, more = seen+len(r.Kvs), r.More
	}
	if seen != *keys {
		check(fmt.Errorf("listed %d of %d keys", seen, *keys))
	}
}

func main() {
	flag.Parse()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{*endpoint}, DialTimeout: 5 * time.Second})
	check(err)
	if *preload {
		putKeys(c)
	}
	go func() {
		for *writes {
			_, err := c.Do(context.Background(), putOp(rand.Intn(*keys)))
			check(err)
		}
	}()
	result := map[string][]float64{}
	for i := 0; i < *rounds; i++ {
		began, cpuMs := time.Now(), serverCPUMs()
		listKeys(c)
		result["ms"] = append(result["ms"], float64(time.Since(began).Milliseconds()))
		result["server_cpu_ms"] = append(result["server_cpu_ms"], serverCPUMs()-cpuMs)
	}
	check(json.NewEncoder(os.Stdout).Encode(result))
}
