import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.time.OffsetDateTime;
import java.util.Arrays;

/** Prints what pgjdbc reads at a URL in the JVM's time zone. The other arguments are an instant for each `$1`, and the queries. */
public class ReadAnswers {
    public static void main(String[] arguments) throws SQLException {
        try (Connection connection = DriverManager.getConnection("jdbc:" + arguments[0])) {
            for (String query : Arrays.copyOfRange(arguments, 2, arguments.length)) {
                try (PreparedStatement statement = connection.prepareStatement(query.replace("$1", "?"))) {
                    if (query.contains("$1")) statement.setObject(1, OffsetDateTime.parse(arguments[1]));
                    print(query, statement.executeQuery());
                    if (statement.getWarnings() != null) System.out.println(statement.getWarnings());
                }
            }
        }
    }

    static void print(String query, ResultSet rows) throws SQLException {
        while (rows.next()) {
            StringBuilder line = new StringBuilder(query);
            for (int column = 1; column <= rows.getMetaData().getColumnCount(); column++) {
                Object value = rows.getObject(column);
                if (value instanceof BigDecimal number) value = number.stripTrailingZeros().toPlainString();
                if (value instanceof Timestamp time) value = time.toInstant();
                line.append(" | ").append(rows.getMetaData().getColumnTypeName(column)).append(' ').append(value);
            }
            System.out.println(line);
        }
    }
}
