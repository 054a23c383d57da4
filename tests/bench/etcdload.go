// etcdload: closed-loop load generator for an etcd v3 cluster.
//
// Each of -concurrency goroutines issues one request at a time; goroutine i
// uses client connection i % -clients.  The run stops after -total operations
// or -maxsec seconds, whichever comes first.  Prints one JSON line.
//
// Build against distribution packages:
//   GO111MODULE=off GOPATH=/usr/share/gocode go build -o etcdload etcdload.go
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func die(f string, a ...interface{}) {
	fmt.Fprintf(os.Stderr, "etcdload: "+f+"\n", a...)
	os.Exit(1)
}

// cpuAndRSS sums utime+stime (in ms) and RSS (KiB) over the pids.
func cpuAndRSS(pids []string) (ms float64, rssKiB int64) {
	for _, p := range pids {
		b, err := os.ReadFile("/proc/" + p + "/stat")
		if err != nil {
			continue
		}
		s := string(b)
		f := strings.Fields(s[strings.LastIndex(s, ")")+2:])
		ut, _ := strconv.ParseFloat(f[11], 64)
		st, _ := strconv.ParseFloat(f[12], 64)
		rp, _ := strconv.ParseInt(f[21], 10, 64)
		ms += (ut + st) * 10 // USER_HZ = 100
		rssKiB += rp * int64(os.Getpagesize()) / 1024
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

func main() {
	eps := flag.String("endpoints", "127.0.0.1:2379", "comma separated; connections are spread over them round robin")
	nclients := flag.Int("clients", 1, "number of client connections")
	conc := flag.Int("concurrency", 1, "outstanding requests")
	vsize := flag.Int("vsize", 16, "value size, bytes")
	total := flag.Int64("total", 1000, "total operations")
	maxsec := flag.Float64("maxsec", 20, "stop after this many seconds at the latest")
	mode := flag.String("mode", "put", "put | put-fresh (each put creates a key) | get-linearizable | get-serializable | mixed (1 put to 3 linearizable gets)")
	keys := flag.Int("keys", 1000, "key space; gets preload it")
	preload := flag.Bool("preload", true, "preload the key space before gets")
	pidl := flag.String("pids", "", "server pids, comma separated, for CPU and RSS")
	label := flag.String("label", "", "copied to the output")
	flag.Parse()

	if *conc < 1 || *nclients < 1 || *total < 1 || *keys < 1 {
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

	if !strings.HasPrefix(*mode, "put") && *preload {
		var wg sync.WaitGroup
		var next int64 = -1
		w := 16
		for g := 0; g < w; g++ {
			wg.Add(1)
			go func(g int) {
				defer wg.Done()
				for {
					i := int(atomic.AddInt64(&next, 1))
					if i >= *keys {
						return
					}
					ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
					_, err := cl[g%len(cl)].Put(ctx, key(i), sval)
					cancel()
					if err != nil {
						die("preload: %v", err)
					}
				}
			}(g)
		}
		wg.Wait()
	}
	// warm every connection
	for _, c := range cl {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		if _, err := c.Get(ctx, "warm"); err != nil {
			die("warm: %v", err)
		}
		cancel()
	}

	var left = *total
	var fresh = time.Now().UnixNano() // the last key of put-fresh; above those of earlier runs
	lats := make([][]int64, *conc)
	cpu0, _ := cpuAndRSS(pids)
	self0, _ := cpuAndRSS([]string{"self"})
	t0 := time.Now()
	deadline := t0.Add(time.Duration(*maxsec * float64(time.Second)))
	var wg sync.WaitGroup
	for g := 0; g < *conc; g++ {
		wg.Add(1)
		go func(g int) {
			defer wg.Done()
			c := cl[g%len(cl)]
			r := rand.New(rand.NewSource(int64(g) + 1))
			l := make([]int64, 0, 4096)
			for atomic.AddInt64(&left, -1) >= 0 {
				var k string
				if *mode == "put-fresh" {
					k = key(int(atomic.AddInt64(&fresh, 1)))
				} else {
					k = key(r.Intn(*keys))
				}
				a := time.Now()
				if a.After(deadline) {
					break
				}
				ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
				var err error
				m := *mode
				if m == "mixed" {
					if r.Intn(4) == 0 {
						m = "put"
					} else {
						m = "get-linearizable"
					}
				}
				var gr *clientv3.GetResponse
				switch m {
				case "put", "put-fresh":
					_, err = c.Put(ctx, k, sval)
				case "get-linearizable":
					gr, err = c.Get(ctx, k)
				case "get-serializable":
					gr, err = c.Get(ctx, k, clientv3.WithSerializable())
				default:
					die("mode %q", m)
				}
				cancel()
				if err != nil {
					die("%s %s: %v", m, k, err)
				}
				if gr != nil && (len(gr.Kvs) != 1 || string(gr.Kvs[0].Value) != sval) {
					die("get %s: wrong value", k)
				}
				l = append(l, time.Since(a).Nanoseconds())
			}
			lats[g] = l
		}(g)
	}
	wg.Wait()
	el2 := time.Since(t0).Seconds()
	cpu1, rss := cpuAndRSS(pids)
	self1, _ := cpuAndRSS([]string{"self"})
	var all []int64
	for _, l := range lats {
		all = append(all, l...)
	}
	sort.Slice(all, func(i, j int) bool { return all[i] < all[j] })
	n := float64(len(all))
	out := map[string]interface{}{
		"label": *label, "mode": *mode, "conc": *conc, "clients": *nclients, "vsize": *vsize,
		"ops": len(all), "sec": el2, "ops_s": n / el2,
		"p50_us": pct(all, .5), "p99_us": pct(all, .99), "p999_us": pct(all, .999),
		"srv_cpu_us_op": (cpu1 - cpu0) * 1000 / n, "cli_cpu_us_op": (self1 - self0) * 1000 / n,
		"srv_rss_kib": rss,
	}
	b, _ := json.Marshal(out)
	fmt.Println(string(b))
}
