// etcdload: closed-loop load generator for an etcd v3 cluster.
//
// Each of -concurrency goroutines issues one request at a time; goroutine i
// uses client connection i % -clients.  Each line of the input starts a slice
// of -slice seconds, and each slice prints one JSON line.  After the end of the
// input, a last line covers all slices but the first, which fills the caches.
// Its processor time includes what the servers did between the slices.
//
// Build against distribution packages:
//
//	GO111MODULE=off GOPATH=/usr/share/gocode go build -o etcdload etcdload.go
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func die(f string, a ...interface{}) {
	fmt.Fprintf(os.Stderr, "etcdload: "+f+"\n", a...)
	os.Exit(1)
}

// What all servers together have used.
type usage struct {
	cpuUs, writtenBytes, rssKiB float64
}

func numberAt(text string, field int) float64 {
	n, err := strconv.ParseFloat(strings.Fields(text)[field], 64)
	if err != nil {
		die("%v", err)
	}
	return n
}

// procAfter returns what follows `marker` in a file of the process.
func procAfter(pid, file, marker string) string {
	b, err := os.ReadFile("/proc/" + pid + "/" + file)
	if err != nil {
		die("%v", err)
	}
	return string(b)[strings.LastIndex(string(b), marker)+len(marker):]
}

func usageOf(pids []string) (u usage) {
	for _, p := range pids {
		stat := procAfter(p, "stat", ")")
		u.cpuUs += (numberAt(stat, 11) + numberAt(stat, 12)) * 1e4 // USER_HZ = 100
		u.rssKiB += numberAt(stat, 21) * float64(os.Getpagesize()) / 1024
		u.writtenBytes += numberAt(procAfter(p, "io", "\nwrite_bytes:"), 0)
	}
	return
}

func pct(v []int64, q float64) float64 {
	if len(v) == 0 {
		return 0
	}
	i := int(q * float64(len(v)))
	if i >= len(v) {
		i = len(v) - 1
	}
	return float64(v[i]) / 1e3
}

func report(latencies []int64, seconds float64, before, after usage) {
	sort.Slice(latencies, func(i, j int) bool { return latencies[i] < latencies[j] })
	n := float64(len(latencies))
	b, err := json.Marshal(map[string]float64{
		"ops": n, "ops_s": n / seconds, "p50_us": pct(latencies, .5), "p99_us": pct(latencies, .99),
		"srv_cpu_us_op":  (after.cpuUs - before.cpuUs) / n,
		"srv_written_op": (after.writtenBytes - before.writtenBytes) / n,
		"srv_rss_kib":    after.rssKiB,
	})
	if err != nil {
		die("no request was made: %v", err)
	}
	fmt.Println(string(b))
}

func main() {
	eps := flag.String("endpoints", "127.0.0.1:2379", "comma separated; connections are spread over them round robin")
	nclients := flag.Int("clients", 1, "number of client connections")
	conc := flag.Int("concurrency", 1, "outstanding requests")
	vsize := flag.Int("vsize", 16, "value size, bytes")
	slice := flag.Float64("slice", 0.2, "seconds of each slice; with 0, each goroutine makes one request")
	mode := flag.String("mode", "put", "put | put-fresh (each put creates a key) | get-linearizable | get-serializable | mixed (1 put to 3 linearizable gets)")
	keys := flag.Int("keys", 1000, "key space")
	preload := flag.Bool("preload", false, "put all keys first; gets need that")
	pidl := flag.String("pids", "", "server pids, comma separated, for CPU and RSS")
	flag.Parse()

	if *conc < 1 || *nclients < 1 || *keys < 1 {
		die("bad arguments")
	}
	var pids []string
	if *pidl != "" {
		pids = strings.Split(*pidl, ",")
	}
	el := strings.Split(*eps, ",")
	cl := make([]*clientv3.Client, *nclients)
	for i := range cl {
		c, err := clientv3.New(clientv3.Config{
			Endpoints:   []string{el[i%len(el)]},
			DialTimeout: 5 * time.Second,
		})
		if err != nil {
			die("dial %s: %v", el[i%len(el)], err)
		}
		defer c.Close()
		cl[i] = c
	}
	val := make([]byte, *vsize)
	rand.New(rand.NewSource(7)).Read(val)
	sval := string(val)
	key := func(i int) string { return fmt.Sprintf("bench/%08d", i) }

	for first := 0; *preload && first < *keys; first += 100 {
		var ops []clientv3.Op
		for i := first; i < first+100 && i < *keys; i++ {
			ops = append(ops, clientv3.OpPut(key(i), sval))
		}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		if _, err := cl[0].Txn(ctx).Then(ops...).Commit(); err != nil {
			die("preload: %v", err)
		}
		cancel()
	}
	// warm every connection
	for _, c := range cl {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		if _, err := c.Get(ctx, "warm"); err != nil {
			die("warm: %v", err)
		}
		cancel()
	}

	var fresh = time.Now().UnixNano() // the last key of put-fresh; above those of earlier runs
	request := func(c *clientv3.Client, r *rand.Rand) {
		k, m := key(r.Intn(*keys)), *mode
		if m == "mixed" {
			m = [...]string{"put", "get-linearizable", "get-linearizable", "get-linearizable"}[r.Intn(4)]
		}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		var gr *clientv3.GetResponse
		var err error
		switch m {
		case "put":
			_, err = c.Put(ctx, k, sval)
		case "put-fresh":
			_, err = c.Put(ctx, key(int(atomic.AddInt64(&fresh, 1))), sval)
		case "get-linearizable":
			gr, err = c.Get(ctx, k)
		case "get-serializable":
			gr, err = c.Get(ctx, k, clientv3.WithSerializable())
		default:
			die("mode %q", m)
		}
		if err != nil {
			die("%s %s: %v", m, k, err)
		}
		if gr != nil && (len(gr.Kvs) != 1 || string(gr.Kvs[0].Value) != sval) {
			die("get %s: wrong value", k)
		}
	}

	// The goroutines stay, because a new one would first have to grow its stack.
	deadlines, results := make([]chan time.Time, *conc), make(chan []int64, *conc)
	for g := range deadlines {
		deadlines[g] = make(chan time.Time, 1)
		go func(g int) {
			r := rand.New(rand.NewSource(int64(g) + 1))
			for deadline := range deadlines[g] {
				var latencies []int64
				for a := time.Now(); a.Before(deadline) || (*slice == 0 && latencies == nil); a = time.Now() {
					request(cl[g%len(cl)], r)
					latencies = append(latencies, time.Since(a).Nanoseconds())
				}
				results <- latencies
			}
		}(g)
	}

	var all []int64
	var allSeconds float64
	var afterFirst usage
	for n, input := 0, bufio.NewScanner(os.Stdin); input.Scan(); n++ {
		var latencies []int64
		before, t0 := usageOf(pids), time.Now()
		for _, d := range deadlines {
			d <- t0.Add(time.Duration(*slice * float64(time.Second)))
		}
		for range deadlines {
			latencies = append(latencies, <-results...)
		}
		seconds, after := time.Since(t0).Seconds(), usageOf(pids)
		if n == 0 {
			afterFirst = after
		} else {
			all, allSeconds = append(all, latencies...), allSeconds+seconds
		}
		report(latencies, seconds, before, after)
	}
	report(all, allSeconds, afterFirst, usageOf(pids))
}
