package redis

import (
	"context"
	"fmt"
	"strings"

	"example.com/holdfast/engine/redis/internal/conn"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Health implements queue.Store. It adds the findings too_few_replicas,
// async_replicas, no_sentinel, write_denied and low_space, and reports a server
// that refuses or pauses changes as unavailable.
//
// It uses a connection of its own, and gives up on the server after about three
// seconds. A replica counts as missing if it does not confirm a notification in
// that time. In a cluster, a write of a key that expires takes the place of that.
func (s operations) Health(ctx context.Context, o queue.HealthOptions) (queue.Health, error) {
	report, err := s.examine(ctx, o)
	if err != nil {
		return queue.Health{}, err
	}
	if !report.Unreadable() {
		if err := report.AddError(ctx, s.addServer(ctx, report, o)); err != nil {
			return queue.Health{}, err
		}
	}
	return report.Health(), nil
}

func (s operations) examine(ctx context.Context, o queue.HealthOptions) (*core.Report, error) {
	if err := checkQueues(o.Queues); err != nil {
		return nil, err
	}
	return core.Examine(ctx, s.probe, s.probe.ScanStatus, o)
}

// addServer adds the findings about the server.
func (s operations) addServer(ctx context.Context, report *core.Report, o queue.HealthOptions) error {
	server, err := s.probe.conn.Inspect(ctx)
	if err != nil {
		return err
	}
	addReplicas(report, server)
	addFailoverRisks(report, server)
	addRefusals(report, server)

	memory := core.Supply{Free: server.MaxMemory - server.UsedMemory, Used: server.UsedMemory}
	severity := queue.Warning
	switch {
	case server.OutOfMemory:
		severity = queue.Problem
	case server.MaxMemory == 0 || !memory.Low():
		return nil
	}
	usage, err := core.StoreUsage(ctx, report, o, s.examine)
	if err != nil {
		return err
	}
	shares, payloads := core.PayloadShares(usage)
	shares = append(shares, core.Share{
		Bytes: server.UsedMemory - payloads, What: "records, indexes and the server's other data",
		Remedy: "delete other data on that server",
	})
	detail := fmt.Sprintf("%s has reached maxmemory", server.Addr)
	if server.MaxMemory > 0 {
		detail = fmt.Sprintf("%s uses %s of its maxmemory of %s", server.Addr, core.FormatBytes(server.UsedMemory), core.FormatBytes(server.MaxMemory))
	}
	report.Add(core.LowSpace(severity, detail, shares, "raise maxmemory"))
	return nil
}

func addRefusals(report *core.Report, server conn.ServerState) {
	if server.DiskError != "" {
		report.Add(queue.Finding{
			Code: queue.FindingUnavailable, Severity: queue.Outage,
			Detail: fmt.Sprintf("%s refuses changes because it cannot write to its disk: %s", server.Addr, server.DiskError),
			Remedy: "free space on the server's disk, or correct the error in the server's log",
		})
	}
	if server.WritesPaused {
		report.Add(queue.Finding{
			Code: queue.FindingUnavailable, Severity: queue.Outage,
			Detail: fmt.Sprintf("%s answers reads but makes changes wait, as it does after CLIENT PAUSE and during a failover", server.Addr),
			Remedy: "wait for the failover to end; if there is none, send CLIENT UNPAUSE to that server",
		})
	}
	if len(server.Denied) > 0 {
		report.Add(queue.Finding{
			Code: queue.FindingWriteDenied, Severity: queue.Warning,
			Detail: fmt.Sprintf("%s does not let this user run %s, so changes with this URL fail", server.Addr, strings.Join(server.Denied, ", ")),
			Remedy: fmt.Sprintf("unless the user is only meant to read, add +%s to its ACL rule", strings.Join(server.Denied, " +")),
		})
	}
}

func addReplicas(report *core.Report, server conn.ServerState) {
	f := queue.Finding{Code: queue.FindingReplicas, Severity: queue.Outage}
	const repair = "restart, continue or replace the missing replicas; or accept weaker durability and lower "
	switch {
	case server.Responding < server.Required:
		f.Detail = fmt.Sprintf("the URL sets replicas=%d, so every change waits, but %s has %d connected, of which %d are in sync and respond",
			server.Required, server.Addr, server.Connected, server.Responding)
		f.Remedy = repair + "replicas in every client's URL"
	case server.Unconfirmed != nil:
		f.Detail = fmt.Sprintf("every change waits, because only %v", server.Unconfirmed)
		f.Remedy = "on each replica, check appendonly and the disk, and end a pause with CLIENT UNPAUSE; " +
			"or accept weaker durability and lower replicas in every client's URL"
	case server.LacksReplicas:
		f.Detail = fmt.Sprintf("%s refuses changes because it has fewer good replicas than its min-replicas-to-write", server.Addr)
		f.Remedy = repair + "min-replicas-to-write"
	default:
		return
	}
	report.Add(f)
}

func addFailoverRisks(report *core.Report, server conn.ServerState) {
	if server.Connected > 0 && server.Required <= 0 {
		report.Add(queue.Finding{
			Code: queue.FindingAsyncReplicas, Severity: queue.Warning,
			Detail: fmt.Sprintf("%s has replicas (%d connected), but changes wait for none, so a failover can lose confirmed changes", server.Addr, server.Connected),
			Remedy: fmt.Sprintf("set replicas=%d in every client's URL, with confirm=memory if the replicas have no append-only file", server.Connected),
		})
	}
	if server.NoSentinel != nil {
		report.Add(queue.Finding{
			Code: queue.FindingNoSentinel, Severity: queue.Warning,
			Detail: fmt.Sprintf("%s stays in use because all its replicas confirm each change, but %v", server.Addr, server.NoSentinel),
			Remedy: "restart or reconnect the Sentinels; until then new clients cannot open the store, and this one cannot follow a failover",
		})
	}
}
