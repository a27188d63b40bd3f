import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/** Background work and waiting. */
final class Threads {
    private static final int TIMEOUT_SECONDS = 300;

    interface Work {
        void run() throws Exception;
    }

    static Future<Void> start(Work work) {
        var task = new FutureTask<Void>(() -> {
            work.run();
            return null;
        });
        var thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
        return task;
    }

    static void await(String subject, Callable<Boolean> condition) throws InterruptedException {
        await(subject, TIMEOUT_SECONDS, condition);
    }

    /** Waits until the condition holds. An exception counts as "not yet". */
    static void await(String subject, int seconds, Callable<Boolean> condition) throws InterruptedException {
        Exception failure = null;
        for (long start = System.nanoTime(); secondsSince(start) < seconds; Thread.sleep(500)) {
            try {
                if (condition.call()) {
                    return;
                }
            } catch (Exception error) {
                failure = error;
            }
        }
        throw new AssertionError("not within " + seconds + " s: " + subject, failure);
    }

    static double secondsSince(long startNs) {
        return (System.nanoTime() - startNs) / 1e9;
    }
}
